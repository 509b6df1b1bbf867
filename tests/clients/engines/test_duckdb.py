"""DuckDB SQL tests. DuckDB supports neither branches nor views in an Iceberg catalog.

The tests that depend on IS_OLD check the problems that the manual attributes to DuckDB 1.5.
"""

import contextlib
import os
import uuid
from collections.abc import Iterator

# The time partition test notices a missing SET GLOBAL TimeZone only west of UTC. DuckDB reads TZ on
# import.
os.environ["TZ"] = "America/Los_Angeles"

import duckdb
import pytest
from duckdb_rows import IS_OLD, connect


@pytest.fixture
def lake() -> duckdb.DuckDBPyConnection:
    return connect(os.environ["ONCEBERG_TEST_URL"])


@pytest.fixture
def table(lake: duckdb.DuckDBPyConnection) -> Iterator[str]:
    schema = f"lake.duckdb_{uuid.uuid4().hex}"
    lake.execute(f"CREATE SCHEMA {schema}")
    lake.execute(f"CREATE TABLE {schema}.people (id INTEGER, name VARCHAR)")
    lake.execute(f"INSERT INTO {schema}.people VALUES (1, 'Ada'), (2, 'Grace')")
    yield f"{schema}.people"
    lake.execute(f"DROP TABLE {schema}.people")
    lake.execute(f"DROP SCHEMA {schema}")


def rows(lake: duckdb.DuckDBPyConnection, source: str) -> list[tuple]:
    return lake.execute(f"SELECT * FROM {source} ORDER BY id").fetchall()


def test_update_and_delete(lake, table):
    lake.execute(f"UPDATE {table} SET name = 'Edsger' WHERE id = 2")
    lake.execute(f"DELETE FROM {table} WHERE id = 1")
    assert rows(lake, table) == [(2, "Edsger")]


def test_merge(lake, table):
    lake.execute(
        f"MERGE INTO {table} USING (VALUES (2, 'Barbara'), (3, 'Edsger')) new(id, name) ON people.id = new.id "
        "WHEN MATCHED THEN UPDATE SET name = new.name WHEN NOT MATCHED THEN INSERT VALUES (new.id, new.name)"
    )
    assert rows(lake, table) == [(1, "Ada"), (2, "Barbara"), (3, "Edsger")]


def test_alter(lake, table):
    lake.execute(f"ALTER TABLE {table} ADD COLUMN born INTEGER")
    lake.execute(f"ALTER TABLE {table} RENAME COLUMN name TO first_name")
    lake.execute(f"INSERT INTO {table} VALUES (3, 'Edsger', 1930)")
    assert rows(lake, table)[1:] == [(2, "Grace", None), (3, "Edsger", 1930)]


def test_create_as_select(lake, table):
    lake.execute(f"CREATE TABLE {table}_copy AS SELECT * FROM {table}")
    assert rows(lake, f"{table}_copy") == rows(lake, table)
    lake.execute(f"DROP TABLE {table}_copy")


def test_update_in_utc_repairs_time_partitions(lake, table):
    default_zone = duckdb.connect().execute("SELECT current_setting('TimeZone')").fetchone()
    assert default_zone == (os.environ["TZ"],), "duckdb was imported before TZ was set"
    visits = f"{table}_visits"
    one_day = f"{visits} WHERE seen >= '2026-01-15 00:00:00+00' AND seen < '2026-01-16 00:00:00+00'"
    lake.execute(f"CREATE TABLE {visits} (id BIGINT, seen TIMESTAMPTZ) PARTITIONED BY (day(seen))")
    local = lake.cursor()
    local.execute("SET SESSION TimeZone = 'America/New_York'")
    local.execute(f"INSERT INTO {visits} SELECT range, TIMESTAMPTZ '2026-01-14 00:00:00+00' + to_hours(range) FROM range(72)")
    assert len(rows(lake, f"(SELECT id FROM {one_day})")) == (19 if IS_OLD else 24)

    lake.cursor().execute(f"UPDATE {visits} SET seen = seen")
    assert rows(lake, f"(SELECT id FROM {one_day})") == [(hour,) for hour in range(24, 48)]
    assert rows(lake, f"(SELECT id FROM {visits})") == [(hour,) for hour in range(72)]
    lake.execute(f"DROP TABLE {visits}")


def test_delete_after_repartitioning(lake, table):
    evolved = f"{table}_evolved"
    lake.execute(f"CREATE TABLE {evolved} (id INTEGER, a INTEGER, b INTEGER) PARTITIONED BY (a)")
    lake.execute(f"INSERT INTO {evolved} VALUES (1, 1, 5), (2, 1, 5)")
    lake.execute(f"ALTER TABLE {evolved} SET PARTITIONED BY (b)")
    lake.execute(f"DELETE FROM {evolved} WHERE id = 1")
    (manifests,) = lake.execute(f"SELECT manifest_list FROM iceberg_snapshots({evolved}) ORDER BY sequence_number DESC").fetchone()
    # Readers apply a delete file only to the data files of its own partition spec.
    specs = lake.execute("SELECT partition_spec_id FROM read_avro(?) WHERE content = 1", [manifests]).fetchall()
    lake.execute(f"DROP TABLE {evolved}")
    assert specs == [(1 if IS_OLD else 0,)]


def test_row_ids_after_upgrade(lake, table):
    lake.execute(f"ALTER TABLE {table} SET ('format-version' = '3')")
    for row in (3, 4):
        lake.execute(f"INSERT INTO {table} VALUES ({row}, 'Edsger')")
    assert lake.execute(f"SELECT count(DISTINCT _row_id) FROM {table}").fetchone() == (3 if IS_OLD else 4,)


def test_alter_after_undone_schema_change(lake, table):
    lake.execute(f"ALTER TABLE {table} ADD COLUMN born INTEGER")
    lake.execute(f"ALTER TABLE {table} DROP COLUMN born")
    with pytest.raises(duckdb.Error, match="already exists") if IS_OLD else contextlib.nullcontext():
        lake.execute(f"ALTER TABLE {table} ADD COLUMN died INTEGER")


def test_restored_schema_undoes_concurrent_change(lake, table):
    lake.execute(f"ALTER TABLE {table} ADD COLUMN born INTEGER")
    lake.execute(f"BEGIN; ALTER TABLE {table} DROP COLUMN born")
    connect(os.environ["ONCEBERG_TEST_URL"]).execute(f"ALTER TABLE {table} ADD COLUMN died INTEGER")
    lake.execute("COMMIT")
    assert rows(lake, table) == [(1, "Ada"), (2, "Grace")], "DuckDB is fixed, so update the manual"


def test_time_travel(lake, table):
    lake.execute(f"INSERT INTO {table} VALUES (3, 'Edsger')")
    (first,) = lake.execute(f"SELECT snapshot_id FROM iceberg_snapshots({table}) ORDER BY sequence_number").fetchone()
    assert rows(lake, f"{table} AT (VERSION => {first})") == [(1, "Ada"), (2, "Grace")]
