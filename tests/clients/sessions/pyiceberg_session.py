"""A session of PyIceberg."""

import pyarrow
import session
from pyiceberg.catalog import load_catalog
from pyiceberg.types import StringType

SCHEMA = pyarrow.schema([("id", pyarrow.int64())])


class PyIceberg:
    def connect(self):
        login = dict(setting.split("=", 1) for setting in session.LOGIN)
        storage = {"s3.endpoint": session.S3_ENDPOINT, "s3.region": session.S3_REGION}
        self.catalog = load_catalog("lake", type="rest", uri=session.CATALOG, **login, **storage)

    def create(self, table):
        self.catalog.create_table(table, SCHEMA)

    def insert(self, table, *ids):
        self.catalog.load_table(table).append(pyarrow.table({"id": [int(id) for id in ids]}))

    def delete_below(self, table, id):
        self.catalog.load_table(table).delete(f"id < {id}")

    def select(self, table):
        return sorted(self.catalog.load_table(table).scan().to_arrow()["id"].to_pylist())

    def add_column(self, table, column):
        self.catalog.load_table(table).update_schema().add_column(column, StringType()).commit()

    def rename(self, table, to):
        self.catalog.rename_table(table, to)

    def drop(self, table):
        self.catalog.drop_table(table)

    def tables(self, namespace):
        return sorted(name for _, name in self.catalog.list_tables(namespace))


session.serve(PyIceberg())
