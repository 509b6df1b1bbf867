"""The protocol of interop.Session: each line of the input is a statement, and gets one line with its result.

The arguments of the program are the settings of the login, in the client's own syntax.
"""

import os
import sys
import traceback

CATALOG = os.environ["ONCEBERG_TEST_URL"]
LOGIN = sys.argv[1:]
S3_ENDPOINT = os.environ["AWS_ENDPOINT_URL"]
S3_REGION = os.environ["AWS_REGION"]
S3_ACCESS_KEY = os.environ["AWS_ACCESS_KEY_ID"]
S3_SECRET_KEY = os.environ["ONCEBERG_TEST_S3_SECRET_KEY"]
IS_VENDED = os.environ["ONCEBERG_TEST_VENDED"] == "true"


def serve(client):
    """Calls the method named by the first word of each line. It never retries a statement."""
    for line in sys.stdin:
        verb, *arguments = line.split()
        try:
            values = getattr(client, verb)(*arguments) or []
            print("\nresult: ok", *values, flush=True)
        except Exception as error:
            traceback.print_exc()
            print("\nresult: failed", repr(error).replace("\n", " "), flush=True)


class SQLClient:
    """The statements that are the same in all dialects. Subclasses implement query, which returns
    the first column.
    """

    def name(self, table):
        return f"lake.{table}"

    def insert(self, table, *ids):
        rows = ", ".join(f"({id})" for id in ids)
        self.query(f"INSERT INTO {self.name(table)} (id) VALUES {rows}")

    def delete_below(self, table, id):
        self.query(f"DELETE FROM {self.name(table)} WHERE id < {id}")

    def select(self, table):
        return self.query(f"SELECT id FROM {self.name(table)} ORDER BY id")

    def drop(self, table):
        self.query(f"DROP TABLE {self.name(table)}")

    def tables(self, namespace):
        return self.query(f"SHOW TABLES FROM lake.{namespace}")
