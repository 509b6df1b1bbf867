"""PyIceberg without storage keys: the catalog's rules decide what it can do in the object store."""

import os
import uuid

import pyarrow as pa
import pytest
from pyiceberg.catalog import load_catalog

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
