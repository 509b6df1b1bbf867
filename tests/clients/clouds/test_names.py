"""PyIceberg with its own credentials, and special characters in table names and object keys."""

import json
import os
import time
from collections.abc import Callable

import pyarrow as pa
import pytest
from pyiceberg.catalog import Catalog, load_catalog
from pyiceberg.table import StaticTable, Table

NAME = "a b%c#d"
# Partition values end up percent-encoded in the object keys.
ROWS = pa.table({"id": [1, 2], "part": [NAME, "%20?é"]})
STORAGE = json.loads(os.environ["ONCEBERG_TEST_STORAGE_KEYS"])
WAREHOUSE = os.environ["ONCEBERG_TEST_WAREHOUSE"]


def connect(**properties: str) -> Catalog:
    return load_catalog("clouds", type="rest", uri=os.environ["ONCEBERG_TEST_URL"], token="alice", **STORAGE, **properties)


def files_of(table: Table) -> set[str]:
    files = {table.metadata_location} | {entry.metadata_file for entry in table.metadata.metadata_log}
    for snapshot in table.snapshots():
        files |= {snapshot.manifest_list} | {manifest.manifest_path for manifest in snapshot.manifests(table.io)}
    return files | {task.file.file_path for task in table.scan().plan_files()}


def wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.1)


# The server picks a directory without special characters, but a client can pick any. PyIceberg's S3
# and Google Cloud Storage file IO truncates a location at "#", so only the Azure location contains
# one.
CHOSEN = f"{WAREHOUSE}/{NAME if WAREHOUSE.startswith('abfs') else NAME.replace('#', '')}"


@pytest.mark.parametrize(("namespace", "location"), [(NAME, None), ("chosen", CHOSEN)])
def test_write_read_and_purge(namespace: str, location: str | None) -> None:
    catalog, name = connect(), (namespace, NAME)
    catalog.create_namespace((namespace,))
    table = catalog.create_table(name, ROWS.schema, location=location)
    with table.update_spec() as spec:
        spec.add_identity("part")
    table.append(ROWS)
    table.append(ROWS)

    expected = sorted(2 * ROWS.to_pylist(), key=lambda row: row["id"])
    readers = [connect(**{"scan-planning-mode": mode}).load_table(name) for mode in ["client", "server"]]
    # The last reader finds the metadata file without the catalog.
    for reader in [*readers, StaticTable.from_metadata(table.metadata_location, STORAGE)]:
        assert reader.scan().to_arrow().sort_by("id").to_pylist() == expected

    files = files_of(table)
    assert len(files) == 12
    assert all(table.io.new_input(file).exists() for file in files)
    catalog.purge_table(name)
    assert not catalog.table_exists(name)
    wait_until(lambda: not any(table.io.new_input(file).exists() for file in files))
