"""DuckDB on a plain Echo server with the manual's Protect snippet; see protect_faults_test.go."""

import os
import urllib.request

import duckdb
import pytest
from duckdb_rows import IS_OLD, connect

TABLE = "lake.sales.orders"


def start(fault: str) -> str:
    """Returns the URL of a new server."""
    with urllib.request.urlopen(f"{os.environ['ONCEBERG_TEST_URL']}/{fault}", data=b"", timeout=60) as response:
        return response.read().decode()


def log_in(url: str) -> duckdb.DuckDBPyConnection:
    session = connect(url, f"CLIENT_ID 'ada', CLIENT_SECRET 'test', OAUTH2_SERVER_URI '{url}/v1/oauth/tokens'")
    # Without vended credentials, DuckDB would contact AWS.
    session.execute(f"SET GLOBAL s3_endpoint = '{os.environ['AWS_ENDPOINT_URL'].removeprefix('http://')}'")
    session.execute("SET GLOBAL s3_url_style = 'path'; SET GLOBAL s3_use_ssl = false")
    return session


def with_first_row(url: str) -> duckdb.DuckDBPyConnection:
    session = log_in(url)
    session.execute(f"CREATE TABLE {TABLE} AS SELECT 1 AS id")
    return session


def rows(url: str) -> list[tuple[int]]:
    return log_in(url).execute(f"SELECT id FROM {TABLE} ORDER BY id").fetchall()


# Only the Java client tests the "plan" fault.
@pytest.mark.parametrize("fault", ["lost", "timeout", "silence", "token", "large", "create"])
def test_insert(fault: str) -> None:
    url = start(fault)
    session = with_first_row(url)
    if fault == "silence" and not IS_OLD:  # DuckDB 2.0 doesn't retry after a 500
        with pytest.raises(duckdb.Error, match="HTTP 500"):
            session.execute(f"INSERT INTO {TABLE} VALUES (2)")
        assert rows(url) == [(1,)]
    session.execute(f"INSERT INTO {TABLE} VALUES (2)")
    assert rows(url) == [(1,), (2,)]


@pytest.mark.parametrize("fault", ["lost", "timeout", "token"])
def test_unprotected_table_is_destroyed(fault: str) -> None:
    url = start(f"{fault}?unprotected")
    session = with_first_row(url)
    if fault == "timeout" and not IS_OLD:  # DuckDB 2.0 keeps its files after a 503, and doesn't retry
        with pytest.raises(duckdb.Error, match="HTTP 503"):
            session.execute(f"INSERT INTO {TABLE} VALUES (2)")
        assert rows(url) == [(1,), (2,)]
        return
    # After the 409, DuckDB 2.0 retries on top of its own commit, whose files it has just deleted.
    with pytest.raises(duckdb.Error, match="409" if IS_OLD else "No such file"):
        session.execute(f"INSERT INTO {TABLE} VALUES (2)")
    with pytest.raises(duckdb.IOException, match="No such file"):
        rows(url)


@pytest.mark.parametrize("fault", ["drop", "drop?unprotected"])
def test_repeated_drop_removes_the_new_table(fault: str) -> None:
    """Without a key, no server can tell the retry from a new request."""
    url = start(fault)
    with_first_row(url).execute(f"DROP TABLE {TABLE}")
    with pytest.raises(duckdb.CatalogException, match="does not exist"):
        rows(url)
