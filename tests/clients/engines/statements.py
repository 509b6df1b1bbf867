"""Runs statements in one long session of an engine, for TestLostResponses: python statements.py ENGINE

Each line of the standard input is a JSON object with the URL of a catalog, a namespace, and the kind of statement.
For DuckDB, it may also have a login, in the syntax of ATTACH.
The result is a line on file descriptor 3, because Spark also writes to the standard output.
Each function imports its engine itself, because each engine has its own environment.
"""

import functools
import json
import os
import sys
import traceback
from collections.abc import Callable

Rows = list[list[object]]

# SELECT also takes a table name.
SQL = {
    "CREATE SCHEMA": "CREATE SCHEMA {schema}",
    "CREATE TABLE": "CREATE TABLE {schema}.t (id INTEGER, n INTEGER)",
    "CREATE TABLE AS": "CREATE TABLE {schema}.t AS SELECT * FROM (VALUES (1, 10), (2, 20)) AS v(id, n)",
    "CREATE OR REPLACE": "CREATE OR REPLACE TABLE {schema}.t AS SELECT 3 AS id, 30 AS n",
    "INSERT": "INSERT INTO {schema}.t VALUES (3, 30)",
    "UPDATE": "UPDATE {schema}.t SET n = n + 1 WHERE id = 2",
    "DELETE": "DELETE FROM {schema}.t WHERE id = 1",
    "ADD COLUMN": "ALTER TABLE {schema}.t ADD COLUMN added INTEGER",
    "RENAME": "ALTER TABLE {schema}.t RENAME TO renamed",
    "DROP TABLE": "DROP TABLE {schema}.t",
    "SELECT": "SELECT * FROM {schema}.{table}",
    # Only DuckDB runs these.
    "COPY TABLE": "CREATE TABLE {schema}.u AS SELECT * FROM {schema}.t",
    "TRANSACTION": "BEGIN; INSERT INTO {schema}.t VALUES (3, 30); DELETE FROM {schema}.u WHERE id = 1; COMMIT",
}


def with_sql(catalog: str, execute: Callable[[str], list]) -> Callable[..., Rows]:
    return lambda kind, namespace, table: execute(SQL[kind].format(schema=f"{catalog}.{namespace}", table=table))


def duckdb(url: str, *login: str) -> Callable[..., Rows]:
    from duckdb_rows import connect

    session = connect(url, *login)
    return with_sql("lake", lambda statement: session.execute(statement).fetchall())


def spark(url: str) -> Callable[..., Rows]:
    from spark_rows import connect

    session = connect(url).newSession()  # a session keeps its catalogs
    session.conf.set("spark.sql.catalog.lake.uri", url)
    session.conf.set("spark.sql.catalog.lake.rest.client.socket-timeout-ms", "60000")  # the manual's value for the proxy
    return with_sql("lake", lambda statement: session.sql(statement).collect())


def trino(url: str) -> Callable[..., Rows]:
    from trino_rows import create_catalog, run

    return with_sql(create_catalog(url), run)


def pyiceberg(url: str) -> Callable[..., Rows]:
    import pyarrow
    from pyiceberg.catalog import load_catalog
    from pyiceberg.types import IntegerType

    catalog = load_catalog("lake", type="rest", uri=url)
    first_rows = pyarrow.table({"id": [1, 2], "n": [10, 20]})

    def run(kind: str, namespace: str, table: str) -> Rows:
        name = (namespace, "t")
        match kind:
            case "CREATE SCHEMA":
                catalog.create_namespace(namespace)
            case "CREATE TABLE":
                catalog.create_table(name, first_rows.schema)
            case "CREATE TABLE AS":
                with catalog.create_table_transaction(name, first_rows.schema) as transaction:
                    transaction.append(first_rows)
            case "CREATE OR REPLACE":
                catalog.load_table(name).overwrite(pyarrow.table({"id": [3], "n": [30]}))
            case "INSERT":
                catalog.load_table(name).append(pyarrow.table({"id": [3], "n": [30]}))
            case "UPDATE":
                catalog.load_table(name).upsert(pyarrow.table({"id": [2], "n": [21]}), join_cols=["id"])
            case "DELETE":
                catalog.load_table(name).delete("id = 1")
            case "ADD COLUMN":
                catalog.load_table(name).update_schema().add_column("added", IntegerType()).commit()
            case "RENAME":
                catalog.rename_table(name, (namespace, "renamed"))
            case "DROP TABLE":
                catalog.drop_table(name)
            case "SELECT":
                return [list(row.values()) for row in catalog.load_table((namespace, table)).scan().to_arrow().to_pylist()]
            case _:
                raise KeyError(kind)
        return []

    return run


if __name__ == "__main__":
    connect = functools.cache({"duckdb": duckdb, "spark": spark, "trino": trino, "pyiceberg": pyiceberg}[sys.argv[1]])
    with os.fdopen(3, "w") as results:
        for line in sys.stdin:
            print(line, end="", flush=True)
            request = json.loads(line)
            login = [request["login"]] if "login" in request else []
            run_statement = connect(request["url"], *login)
            try:
                rows = run_statement(request["kind"], request["namespace"], request["table"])
                result = {"rows": sorted(list(row) for row in rows)}
            except Exception as error:
                traceback.print_exc()
                result = {"error": f"{type(error).__name__}: {error}"[:500]}
            print(json.dumps(result), file=results, flush=True)
