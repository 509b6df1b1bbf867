"""DuckDB without its own credentials, so the catalog's rules decide its object store access."""

import json
import os
import urllib.request
import uuid

import duckdb
import pytest
from duckdb_extensions import import_extension


def connect(principal):
    session = duckdb.connect(config={"allow_unredacted_secrets": True, "autoinstall_known_extensions": False})
    for extension in ["avro", "httpfs", "iceberg"]:
        import_extension(extension)
        session.execute(f"LOAD {extension}")
    # Without a matching secret, DuckDB would contact AWS.
    session.execute(f"SET GLOBAL s3_endpoint = '{os.environ['AWS_ENDPOINT_URL'].removeprefix('http://')}'")
    session.execute("SET GLOBAL s3_url_style = 'path'; SET GLOBAL s3_use_ssl = false")
    session.execute(f"ATTACH '' AS lake (TYPE iceberg, ENDPOINT '{os.environ['ONCEBERG_TEST_URL']}', TOKEN '{principal}')")
    return session


@pytest.fixture(scope="module")
def writer():
    session = connect("writer")
    session.execute("CREATE SCHEMA lake.duck")
    return session


def new_table(writer):
    name = f"lake.duck.t{uuid.uuid4().hex}"
    writer.execute(f"CREATE TABLE {name} AS SELECT 1 AS id")
    return name


def denied():
    return pytest.raises(duckdb.Error, match=r"(?s)/bucket-.*(HTTP (code )?403|AccessDenied)")


def test_writer(writer):
    table = new_table(writer)
    writer.execute(f"INSERT INTO {table} VALUES (2), (3)")
    writer.execute(f"DELETE FROM {table} WHERE id = 2")
    assert writer.execute(f"SELECT id FROM {table} ORDER BY id").fetchall() == [(1,), (3,)]


def test_reader(writer):
    table, reader = new_table(writer), connect("reader")
    assert reader.execute(f"SELECT id FROM {table}").fetchall() == [(1,)]
    with denied():
        reader.execute(f"INSERT INTO {table} VALUES (2)")


def test_neighbour(writer):
    table, neighbour = new_table(writer), new_table(writer)
    own, other = (writer.execute(f"SELECT file_path FROM iceberg_metadata({t})").fetchone()[0] for t in (table, neighbour))
    session = connect("writer")
    session.execute(f"BEGIN; SELECT id FROM {table}").fetchall()
    # DuckDB uses a table's credentials only within its location. Copying them lifts that
    # restriction.
    (text,) = session.execute("SELECT secret_string FROM duckdb_secrets(redact = false) WHERE type = 's3'").fetchone()
    secret = dict(pair.split("=", 1) for pair in text.split(";") if "=" in pair)
    options = ", ".join(f"{name} '{secret[name]}'" for name in ["key_id", "secret", "session_token", "region", "endpoint"])
    session.execute(f"COMMIT; CREATE SECRET (TYPE s3, {options}, url_style 'path', use_ssl false)")
    assert session.execute("FROM read_parquet(?)", [own]).fetchall() == [(1,)]
    with denied():
        session.execute("FROM read_parquet(?)", [other])


def commit(table: str, update: dict[str, object]) -> None:
    """Sends an update to the catalog. DuckDB has no statement that moves a table."""
    url = f"{os.environ['ONCEBERG_TEST_URL']}/v1/namespaces/duck/tables/{table.rpartition('.')[2]}"
    body = json.dumps({"requirements": [], "updates": [update]}).encode()
    headers = {"Authorization": "Bearer writer", "Content-Type": "application/json"}
    urllib.request.urlopen(urllib.request.Request(url, body, headers), timeout=60).close()


def folders_of(session: duckdb.DuckDBPyConnection, table: str) -> set[str]:
    return {file.rpartition("/")[0] for (file,) in session.execute(f"SELECT file_path FROM iceberg_metadata({table})").fetchall()}


def test_moved_table_with_data_path(writer: duckdb.DuckDBPyConnection) -> None:
    table = new_table(writer)
    (first,) = folders_of(writer, table)
    moved, data = (f"s3://{first.split('/')[2]}/{uuid.uuid4().hex}" for _ in range(2))
    commit(table, {"action": "set-location", "location": moved})
    writer.execute(f"INSERT INTO {table} VALUES (2)")
    commit(table, {"action": "set-properties", "updates": {"write.data.path": data}})
    writer.execute(f"INSERT INTO {table} VALUES (3)")
    assert connect("reader").execute(f"SELECT id FROM {table} ORDER BY id").fetchall() == [(1,), (2,), (3,)]
    assert folders_of(writer, table) == {first, f"{moved}/data", data}
