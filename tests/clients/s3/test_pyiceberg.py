"""PyIceberg without its own credentials, so the catalog's rules decide its object store access."""

import json
import os
import uuid

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from pyiceberg.catalog import load_catalog
from pyiceberg.table.update import SetLocationUpdate, SetPropertiesUpdate

ROWS = pa.table({"id": [1, 2, 3]})


def connect(principal, **properties):
    return load_catalog("interop", type="rest", uri=os.environ["ONCEBERG_TEST_URL"], token=principal, **properties)


def new_table():
    """Writes the rows to a staged table, and returns its name."""
    catalog, name = connect("writer"), f"py.t{uuid.uuid4().hex}"
    catalog.create_namespace_if_not_exists("py")
    with catalog.create_table_transaction(name, ROWS.schema) as transaction:
        transaction.append(ROWS)
    return name


def denied():
    return pytest.raises(OSError, match="(?i)access.denied")


def test_writer():
    table = connect("writer").load_table(new_table())
    table.append(ROWS)
    table.delete("id = 2")
    assert sorted(table.scan().to_arrow()["id"].to_pylist()) == [1, 1, 3, 3]


@pytest.mark.parametrize("planning", ["client", "server"])
def test_reader(planning):
    table = connect("reader", **{"scan-planning-mode": planning}).load_table(new_table())
    assert table.scan().to_arrow() == ROWS
    with denied():
        table.append(ROWS)


def test_neighbour():
    table, neighbour = (connect("writer").load_table(new_table()) for _ in range(2))
    (task,) = neighbour.scan().plan_files()
    with denied():
        table.io.new_input(task.file.file_path).open().read()
    with denied(), table.io.new_output(task.file.file_path).create(overwrite=True) as file:
        file.write(b"other")
    assert neighbour.scan().to_arrow() == ROWS


def new_folder(location: str) -> str:
    """Returns an unused directory in the same bucket as a location."""
    return f"s3://{location.split('/')[2]}/{uuid.uuid4().hex}"


def test_moved_table_with_data_path() -> None:
    name, writer = new_table(), connect("writer")
    first = writer.load_table(name).location()
    moved, data = new_folder(first), new_folder(first)
    for update in [SetLocationUpdate(location=moved), SetPropertiesUpdate(updates={"write.data.path": data})]:
        writer.commit_table(writer.load_table(name), (), (update,))
        writer.load_table(name).append(ROWS)
    for planning in ["client", "server"]:
        scan = connect("reader", **{"scan-planning-mode": planning}).load_table(name).scan()
        assert sorted(scan.to_arrow()["id"].to_pylist()) == [1, 1, 1, 2, 2, 2, 3, 3, 3]
        assert {task.file.file_path.rpartition("/")[0] for task in scan.plan_files()} == {f"{first}/data", f"{moved}/data", data}


def test_own_keys_read_added_file() -> None:
    """Vended credentials would replace the client's keys, and would not cover the file."""
    name, keys = new_table(), json.loads(os.environ["ONCEBERG_TEST_STORAGE_KEYS"])
    # The table has no outside file yet, so the writer must not ask for vended credentials.
    table = connect("writer", **keys, **{"header.X-Iceberg-Access-Delegation": "remote-signing"}).load_table(name)
    file = f"{new_folder(table.location())}/added.parquet"
    with table.io.new_output(file).create() as output:
        pq.write_table(pa.table({"id": [4]}), output)
    assert "s3.session-token" in connect("reader", **keys).load_table(name).io.properties
    table.add_files([file])
    for planning in ["client", "server"]:
        table = connect("reader", **keys, **{"scan-planning-mode": planning}).load_table(name)
        assert sorted(table.scan().to_arrow()["id"].to_pylist()) == [1, 2, 3, 4]
