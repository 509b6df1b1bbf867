"""A session of the Trino server at TRINO_URL. It has no access to files."""

import os
import uuid

import session
import trino


class Trino:
    def connect(self):
        self.cursor = trino.dbapi.connect(os.environ["TRINO_URL"], user="session").cursor()
        self.catalog = f"lake_{uuid.uuid4().hex}"  # several sessions share the server
        settings = {"iceberg.catalog.type": "rest", "iceberg.rest-catalog.uri": session.CATALOG}
        settings |= dict(setting.split("=", 1) for setting in session.LOGIN)
        listed = ", ".join(f"\"{name}\" = '{value}'" for name, value in settings.items())
        self.cursor.execute(f"CREATE CATALOG {self.catalog} USING iceberg WITH ({listed})").fetchall()

    def tables(self, namespace):
        return [name for (name,) in self.cursor.execute(f"SHOW TABLES FROM {self.catalog}.{namespace}").fetchall()]


session.serve(Trino())
