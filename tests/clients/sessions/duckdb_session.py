"""A session of DuckDB."""

import duckdb_rows
import session


class DuckDB(session.SQLClient):
    def connect(self):
        delegation = [] if session.IS_VENDED else ["ACCESS_DELEGATION_MODE 'none'"]
        self.connection = duckdb_rows.connect(session.CATALOG, ", ".join(session.LOGIN + delegation))
        self.query("SET autoinstall_known_extensions = false")
        self.query(f"SET GLOBAL s3_endpoint = '{session.S3_ENDPOINT.removeprefix('http://')}'")
        self.query("SET GLOBAL s3_url_style = 'path'; SET GLOBAL s3_use_ssl = false")

    def query(self, statement):
        return [row[0] for row in self.connection.execute(statement).fetchall()]

    def create(self, table):
        self.query(f"CREATE TABLE {self.name(table)} (id BIGINT)")

    def add_column(self, table, column):
        self.query(f"ALTER TABLE {self.name(table)} ADD COLUMN {column} VARCHAR")

    def rename(self, table, to):
        self.query(f"ALTER TABLE {self.name(table)} RENAME TO {to.split('.')[1]}")


session.serve(DuckDB())
