"""Spark SQL tests."""

import os
import uuid
from collections.abc import Iterator

import pytest
from pyspark.sql import SparkSession
from spark_rows import connect


@pytest.fixture(scope="module")
def lake() -> SparkSession:
    return connect(os.environ["ONCEBERG_TEST_URL"])


@pytest.fixture
def table(lake: SparkSession) -> Iterator[str]:
    namespace = f"lake.spark_{uuid.uuid4().hex}"
    lake.sql(f"CREATE NAMESPACE {namespace}")
    lake.sql(f"CREATE TABLE {namespace}.people (id INT, name STRING)")
    lake.sql(f"INSERT INTO {namespace}.people VALUES (1, 'Ada'), (2, 'Grace')")
    yield f"{namespace}.people"
    lake.sql(f"DROP TABLE {namespace}.people PURGE")
    lake.sql(f"DROP NAMESPACE {namespace}")


def rows(lake: SparkSession, source: str) -> list[tuple]:
    return [tuple(row) for row in lake.sql(f"SELECT * FROM {source} ORDER BY id").collect()]


def test_update_and_delete(lake, table):
    lake.sql(f"UPDATE {table} SET name = 'Edsger' WHERE id = 2")
    lake.sql(f"DELETE FROM {table} WHERE id = 1")
    assert rows(lake, table) == [(2, "Edsger")]


def test_merge(lake, table):
    lake.sql(
        f"MERGE INTO {table} USING (SELECT * FROM VALUES (2, 'Barbara'), (3, 'Edsger') AS rows(id, name)) new "
        "ON people.id = new.id "
        "WHEN MATCHED THEN UPDATE SET * WHEN NOT MATCHED THEN INSERT *"
    )
    assert rows(lake, table) == [(1, "Ada"), (2, "Barbara"), (3, "Edsger")]


def test_alter(lake, table):
    lake.sql(f"ALTER TABLE {table} ADD COLUMN born INT")
    lake.sql(f"ALTER TABLE {table} RENAME COLUMN name TO first_name")
    lake.sql(f"INSERT INTO {table} VALUES (3, 'Edsger', 1930)")
    assert rows(lake, table)[1:] == [(2, "Grace", None), (3, "Edsger", 1930)]


def test_create_as_select(lake, table):
    lake.sql(f"CREATE TABLE {table}_copy AS SELECT * FROM {table}")
    assert rows(lake, f"{table}_copy") == rows(lake, table)
    lake.sql(f"DROP TABLE {table}_copy")


def test_time_travel(lake, table):
    (first,) = lake.sql(f"SELECT snapshot_id FROM {table}.snapshots").first()
    lake.sql(f"INSERT INTO {table} VALUES (3, 'Edsger')")
    assert rows(lake, f"{table} VERSION AS OF {first}") == [(1, "Ada"), (2, "Grace")]


def test_branch(lake, table):
    lake.sql(f"ALTER TABLE {table} CREATE BRANCH draft")
    lake.sql(f"INSERT INTO {table}.branch_draft VALUES (3, 'Edsger')")
    assert len(rows(lake, f"{table} VERSION AS OF 'draft'")) == 3
    assert len(rows(lake, table)) == 2


def test_view(lake, table):
    lake.sql(f"CREATE VIEW {table}_view AS SELECT id FROM {table}")
    assert rows(lake, f"{table}_view") == [(1,), (2,)]
    lake.sql(f"DROP VIEW {table}_view")
