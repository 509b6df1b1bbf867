"""The tests in test_duckdb.py, plus more statements that the starter server must support."""

from test_duckdb import *  # noqa: F403
from test_duckdb import rows


def test_rename(lake, table):
    before = rows(lake, table)
    lake.execute(f"ALTER TABLE {table} RENAME TO people_renamed")
    assert rows(lake, f"{table}_renamed") == before
    lake.execute(f"ALTER TABLE {table}_renamed RENAME TO people")


def test_partition_evolution(lake, table):
    lake.execute(f"ALTER TABLE {table} SET PARTITIONED BY (name, bucket(4, id))")
    lake.execute(f"INSERT INTO {table} VALUES (3, 'c'), (4, 'd')")
    assert rows(lake, table)[2:] == [(3, "c"), (4, "d")]


def test_nested_types_in_format_3(lake, table):
    lake.execute(
        f"CREATE TABLE {table}_3 (id INTEGER, point STRUCT(x INTEGER, tags VARCHAR[]), prices MAP(VARCHAR, DECIMAL(9, 2)), "
        "n INTEGER DEFAULT 7) PARTITIONED BY (n) WITH ('format-version' = '3')"
    )
    for row in (1, 2):
        lake.execute(f"INSERT INTO {table}_3 (id, point, prices) VALUES ({row}, {{'x': 5, 'tags': ['a']}}, MAP {{'a': 2}})")
    lake.execute(f"DELETE FROM {table}_3 WHERE id = 1")
    assert rows(lake, f"{table}_3") == [(2, {"x": 5, "tags": ["a"]}, {"a": 2}, 7)]
    lake.execute(f"DROP TABLE {table}_3")


def test_staged_table_with_nested_types(lake, table):
    lake.execute(f"CREATE TABLE {table}_copy AS SELECT {{'x': id, 'names': [name]}} AS point, id FROM {table}")
    assert [(point["x"], row) for point, row in rows(lake, f"{table}_copy")] == [(1, 1), (2, 2)]
    lake.execute(f"DROP TABLE {table}_copy")
