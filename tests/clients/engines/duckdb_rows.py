"""Writes and counts rows with DuckDB, for conform engine:

conform engine --catalog URL --check 'python duckdb_rows.py count' -- python duckdb_rows.py write
"""

import os
import sys

import duckdb
from duckdb_extensions import import_extension

EXTENSIONS = ["avro", "httpfs", "iceberg"]
IS_OLD = duckdb.__version__.startswith("1.")


def connect(url: str, login: str = "AUTHORIZATION_TYPE 'none'") -> duckdb.DuckDBPyConnection:
    """Returns a session with the catalog at the URL attached as lake."""
    # DuckDB verifies an extension's signature when import_extension installs it. Verifying it again
    # on every LOAD would dominate this script's run time.
    session = duckdb.connect(config={"allow_unsigned_extensions": True, "autoinstall_known_extensions": False})
    for extension in EXTENSIONS:
        import_extension(extension)  # copies it from the Python package
        session.execute(f"LOAD {extension}")
    session.execute("SET GLOBAL TimeZone = 'UTC'")  # or DuckDB 1.5 computes time partitions in local time
    session.execute(f"ATTACH '' AS lake (TYPE iceberg, ENDPOINT '{url}', {login})")
    return session


if __name__ == "__main__":
    lake = connect(os.environ["CONFORM_URL"])
    table = f"lake.{os.environ['CONFORM_NAMESPACE']}.{os.environ['CONFORM_TABLE']}"
    if sys.argv[1] == "write":
        lake.execute(f"CREATE TABLE IF NOT EXISTS {table} (id INTEGER)")
        lake.execute(f"INSERT INTO {table} VALUES (1), (2), (3)")
    else:
        # count(*) would not read the data files.
        print(len(lake.execute(f"SELECT id FROM {table}").fetchall()))
