"""Writes and counts rows with the Trino server at TRINO_URL, for conform engine:

conform engine --catalog URL --check 'python trino_rows.py count' -- python trino_rows.py write
"""

import os
import sys
import uuid

import requests
import trino

cursor = trino.dbapi.connect(os.environ["TRINO_URL"], user="conform").cursor()


def run(statement: str) -> list[list[object]]:
    return cursor.execute(statement).fetchall()


def create_table_if_missing() -> None:
    """Trino's CREATE TABLE would commit an empty snapshot, and that commit would get the fault."""
    schema = {"type": "struct", "fields": [{"id": 1, "name": "id", "type": "int", "required": False}]}
    url = f"{os.environ['CONFORM_URL']}/v1/namespaces/{os.environ['CONFORM_NAMESPACE']}/tables"
    response = requests.post(url, json={"name": os.environ["CONFORM_TABLE"], "schema": schema}, timeout=60)
    if response.status_code != 409:
        response.raise_for_status()


def create_catalog(url: str) -> str:
    """Creates a catalog in Trino and returns its name."""
    name = f"lake_{uuid.uuid4().hex}"
    run(f"""CREATE CATALOG {name} USING iceberg WITH (
        "iceberg.catalog.type" = 'rest', "iceberg.rest-catalog.uri" = '{url}',
        "fs.local.enabled" = 'true', "local.location" = '/')""")
    return name


if __name__ == "__main__":
    lake = create_catalog(os.environ["CONFORM_URL"])  # each run has a different URL
    table = f"{lake}.{os.environ['CONFORM_NAMESPACE']}.{os.environ['CONFORM_TABLE']}"
    try:
        if sys.argv[1] == "count":
            print(len(run(f"SELECT id FROM {table}")))
        else:
            create_table_if_missing()
            run(f"INSERT INTO {table} VALUES 1, 2, 3")
    finally:
        run(f"DROP CATALOG {lake}")
