"""SQL statements with the Trino server at TRINO_URL.

With ONCEBERG_TEST_S3_ENDPOINT, Trino has only vended credentials, and its principal has rights only in the namespace sales.
"""

import os
import uuid

import pytest
import trino
from trino.exceptions import TrinoQueryError

CATALOG_URL = os.environ["ONCEBERG_TEST_URL"]
S3_ENDPOINT = os.environ.get("ONCEBERG_TEST_S3_ENDPOINT")
# The prefix of the properties that enable a file system.
FILE_SYSTEM = "fs.native-" if os.environ.get("TRINO_VERSION") == "476" else "fs."

cursor = trino.dbapi.connect(os.environ["TRINO_URL"], user="test").cursor()


def run(statement: str) -> list[list[object]]:
    return cursor.execute(statement).fetchall()


def ids(table: str) -> list[object]:
    return [row[0] for row in run(f"SELECT id FROM {table} ORDER BY id")]


def is_listed(table: str) -> bool:
    schema, _, name = table.rpartition(".")
    return [name] in run(f"SHOW TABLES FROM {schema}")


def location_of(table: str) -> str:
    [[file]] = run(f'SELECT "$path" FROM {table} LIMIT 1')
    return str(file).rpartition("/data/")[0]


def create_catalog(principal: str) -> str:
    """Creates a catalog in Trino and returns its name."""
    properties = {"iceberg.catalog.type": "rest", "iceberg.rest-catalog.uri": CATALOG_URL}
    if S3_ENDPOINT:
        properties |= {
            "iceberg.rest-catalog.security": "OAUTH2",
            "iceberg.rest-catalog.oauth2.credential": f"{principal}:secret",
            "iceberg.rest-catalog.vended-credentials-enabled": "true",
            f"{FILE_SYSTEM}s3.enabled": "true",
            "s3.endpoint": S3_ENDPOINT,
            "s3.region": os.environ["ONCEBERG_TEST_S3_REGION"],
            "s3.path-style-access": "true",
        }
    else:
        properties |= {f"{FILE_SYSTEM}local.enabled": "true", "local.location": "/"}
    name = f"lake_{uuid.uuid4().hex}"
    pairs = ", ".join(f""""{key}" = '{value}'""" for key, value in properties.items())
    run(f"CREATE CATALOG {name} USING iceberg WITH ({pairs})")
    return name


@pytest.fixture(scope="module")
def lake() -> str:
    return create_catalog("sales")


@pytest.fixture(scope="module")
def schema(lake: str) -> str:
    run(f"CREATE SCHEMA {lake}.sales")  # without a location
    return f"{lake}.sales"


@pytest.fixture
def table(schema: str) -> str:
    """Returns an unused name."""
    return f"{schema}.t{uuid.uuid4().hex}"


def test_create_insert_select(table: str) -> None:
    run(f"CREATE TABLE {table} (id integer)")
    assert ids(table) == []
    run(f"INSERT INTO {table} VALUES 1, 2, 3")
    run(f"DELETE FROM {table} WHERE id = 2")
    assert ids(table) == [1, 3]


def test_failed_create_as_leaves_no_table(table: str) -> None:
    select = "SELECT 6 / n AS id FROM UNNEST(sequence({}, 3)) AS numbers(n)"
    with pytest.raises(TrinoQueryError, match="DIVISION_BY_ZERO"):
        run(f"CREATE TABLE {table} AS {select.format(0)}")
    assert not is_listed(table)
    run(f"CREATE TABLE IF NOT EXISTS {table} AS {select.format(1)}")
    assert ids(table) == [2, 3, 6]


def test_create_or_replace(table: str) -> None:
    run(f"CREATE OR REPLACE TABLE {table} AS SELECT 1 AS id")
    assert ids(table) == [1]
    run(f"CREATE OR REPLACE TABLE {table} AS SELECT 2 AS id, 'two' AS name")
    assert run(f"SELECT * FROM {table}") == [[2, "two"]]


def test_rename(table: str) -> None:
    run(f"CREATE TABLE {table} AS SELECT 1 AS id")
    run(f"ALTER TABLE {table} RENAME TO {table}_new")
    assert not is_listed(table)
    run(f"INSERT INTO {table}_new VALUES 2")
    run(f"CREATE TABLE {table} AS SELECT 3 AS id")
    assert (ids(f"{table}_new"), ids(table)) == ([1, 2], [3])


def test_data_location(table: str) -> None:
    run(f"CREATE TABLE {table} AS SELECT 1 AS id")
    folder = f"{location_of(table)}-data"
    run(f"ALTER TABLE {table} SET PROPERTIES object_store_layout_enabled = true, data_location = '{folder}'")
    run(f"INSERT INTO {table} VALUES 2")
    assert run(f"""SELECT id, starts_with("$path", '{folder}/') FROM {table} ORDER BY id""") == [[1, False], [2, True]]


def test_view(table: str) -> None:
    view = f"{table}_view"
    run(f"CREATE TABLE {table} AS SELECT * FROM (VALUES 1, 2) AS numbers(id)")
    run(f"CREATE VIEW {view} AS SELECT id FROM {table} WHERE id > 1")
    assert ids(view) == [2]
    run(f"CREATE OR REPLACE VIEW {view} AS SELECT id FROM {table} WHERE id < 2")
    assert ids(view) == [1]
    assert is_listed(view)
    run(f"DROP VIEW {view}")
    assert not is_listed(view)


def test_drop_table(table: str) -> None:
    run(f"CREATE TABLE {table} AS SELECT 1 AS id")
    assert is_listed(table)
    run(f"DROP TABLE {table}")
    assert not is_listed(table)
    run(f"CREATE TABLE {table} AS SELECT 2 AS id")
    assert ids(table) == [2]


def test_drop_and_create_in_one_location(table: str) -> None:
    """Mimics dbt. Trino rejects a location that still contains a file of the dropped table."""
    run(f"CREATE TABLE {table}_other AS SELECT 1 AS id")
    location = f"{location_of(f'{table}_other')}-fixed"
    for n in range(20):
        run(f"DROP TABLE IF EXISTS {table}")
        run(f"""CREATE TABLE {table} WITH (location = '{location}', partitioning = ARRAY['part'])
                AS SELECT {n} AS id, part FROM UNNEST(sequence(1, 40)) AS parts(part)""")
        run(f"INSERT INTO {table} VALUES ({n}, 0)")
        assert ids(table) == [n] * 41


def test_drop_schema() -> None:
    admin = create_catalog("admin")
    run(f"CREATE SCHEMA {admin}.old")
    run(f"CREATE TABLE {admin}.old.orders AS SELECT 1 AS id")
    assert ["old"] in run(f"SHOW SCHEMAS FROM {admin}")
    run(f"DROP SCHEMA {admin}.old CASCADE")
    assert ["old"] not in run(f"SHOW SCHEMAS FROM {admin}")


if S3_ENDPOINT:

    def test_other_namespace_is_refused(lake: str, table: str) -> None:
        admin = create_catalog("admin")
        run(f"CREATE SCHEMA {admin}.staff")
        run(f"CREATE TABLE {admin}.staff.salaries AS SELECT 1 AS id")
        location = location_of(f"{admin}.staff.salaries")
        for statement in [
            f"SELECT id FROM {lake}.staff.salaries",
            f"CREATE TABLE {lake}.staff.other (id integer)",
            f"CREATE TABLE {table} (id integer) WITH (location = '{location}/inside')",
        ]:
            with pytest.raises(TrinoQueryError) as refusal:
                run(statement)
            assert "Not authorized" in str(refusal.value.failure_info), statement
        assert ids(f"{admin}.staff.salaries") == [1]
