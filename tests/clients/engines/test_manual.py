"""Runs the snippets in docs/engines.md. Each test imports its own engine, because each
engine has a separate environment.
"""

import os
import re
import subprocess
import sys
import textwrap
from pathlib import Path

PAGE = Path(__file__).parents[3] / "docs" / "engines.md"


def snippets(heading, language):
    """Returns a section's code blocks with the test servers' addresses substituted."""
    section = PAGE.read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    for placeholder, variable in {
        "http://127.0.0.1:8182": "ONCEBERG_TEST_URL",
        "http://minio:9000": "ONCEBERG_TEST_S3_ENDPOINT",
        "eu-central-1": "ONCEBERG_TEST_S3_REGION",
    }.items():
        section = section.replace(placeholder, os.environ.get(variable, placeholder))
    return [textwrap.dedent(block) for block in re.findall(f"```{language}\n(.*?)```", section, re.DOTALL)]


def test_pyiceberg(tmp_path):
    (program,) = snippets("Use the proxy", "python")
    result = subprocess.run([sys.executable, "-c", program], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    assert f"```\n{result.stdout}```" in PAGE.read_text(), result.stdout


def run_duckdb(statements):
    import duckdb
    from duckdb_extensions import import_extension
    from duckdb_rows import EXTENSIONS

    for extension in EXTENSIONS:
        import_extension(extension)  # replaces INSTALL, which needs the internet
    assert sorted(duckdb.connect().execute(statements).fetchall()) == [(1,), (2,), (3,)]


def test_duckdb():
    import duckdb

    assert f"`pip install duckdb=={duckdb.__version__}`" in PAGE.read_text()
    run_duckdb(snippets("DuckDB", "sql")[0])


def test_duckdb_with_login():
    statements, attach = snippets("DuckDB", "sql")[:2]
    run_duckdb(re.sub("ATTACH .*\n", attach, statements))


def test_spark(tmp_path):
    import pyspark
    from spark_rows import java_home

    assert snippets("Spark", "sh") == [f"pip install pyspark=={pyspark.__version__}\n"]
    (program,) = snippets("Spark", "python")
    on_loopback = os.environ | {"SPARK_LOCAL_IP": "127.0.0.1", "JAVA_HOME": java_home()}
    result = subprocess.run([sys.executable, "-c", program], cwd=tmp_path, env=on_loopback, capture_output=True, text=True, check=False)
    assert result.stdout.endswith("[Row(id=1), Row(id=2), Row(id=3)]\n"), result.stdout + result.stderr


def run_trino(properties):
    import trino

    cursor = trino.dbapi.connect(os.environ["TRINO_URL"], user="manual").cursor()
    settings = dict(line.split("=", 1) for line in properties.splitlines() if not line.startswith("#"))
    connector = settings.pop("connector.name")
    listed = ", ".join(f"\"{name}\" = '{value}'" for name, value in settings.items())
    cursor.execute(f"CREATE CATALOG lake USING {connector} WITH ({listed})").fetchall()
    (statements,) = snippets("Trino", "sql")
    try:
        results = [cursor.execute(statement).fetchall() for statement in statements.split(";")[:-1]]
    finally:
        cursor.execute("DROP CATALOG lake").fetchall()
    assert sorted(results[-1]) == [[1], [2], [3]]


def test_trino():
    run_trino(snippets("Trino", "properties")[0])


def test_trino_with_login_and_s3():
    assert os.environ["ONCEBERG_TEST_S3_ENDPOINT"]
    run_trino(snippets("Trino", "properties")[1])
