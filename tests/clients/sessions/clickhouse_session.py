"""A session of ClickHouse, which chdb runs in this process."""

import uuid

import chdb.session
import session

KEYS = f"'{session.S3_ACCESS_KEY}', '{session.S3_SECRET_KEY}'"


class ClickHouse(session.SQLClient):
    def connect(self):
        self.connection = chdb.session.Session()
        self.query("SET allow_database_iceberg = 1, allow_insert_into_iceberg = 1, write_full_path_in_iceberg_metadata = 1")
        arguments = f"'{session.CATALOG}/v1'"
        settings = ["catalog_type = 'rest'", "warehouse = 'warehouse'", f"storage_endpoint = '{session.S3_ENDPOINT}/lake'"]
        if not session.IS_VENDED:
            arguments += f", {KEYS}"
            settings.append("vended_credentials = false")
        self.query(f"CREATE DATABASE lake ENGINE = DataLakeCatalog({arguments}) SETTINGS {', '.join(settings + session.LOGIN)}")

    def query(self, statement):
        return str(self.connection.query(statement, "TSV")).split()

    def name(self, table):
        return f"lake.`{table}`"

    def create(self, table):
        # ClickHouse writes a file before it calls the catalog, so it needs a location and its own keys.
        location = f"{session.S3_ENDPOINT}/lake/warehouse/{uuid.uuid4()}/"
        self.query(f"CREATE TABLE {self.name(table)} (id Nullable(Int64)) ENGINE = IcebergS3('{location}', {KEYS})")

    def add_column(self, table, column):
        self.query(f"ALTER TABLE {self.name(table)} ADD COLUMN {column} Nullable(String)")

    def tables(self, namespace):
        return [name.split(".")[1] for name in self.query(f"SHOW TABLES FROM lake LIKE '{namespace}.%'")]


session.serve(ClickHouse())
