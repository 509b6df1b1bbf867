"""Writes and counts rows with PyIceberg, for conform engine:

conform engine --catalog URL --check 'python pyiceberg_rows.py count' -- python pyiceberg_rows.py write
"""

import os
import sys

import pyarrow
from pyiceberg.catalog import load_catalog

catalog = load_catalog("lake", type="rest", uri=os.environ["CONFORM_URL"])
name = (os.environ["CONFORM_NAMESPACE"], os.environ["CONFORM_TABLE"])
if sys.argv[1] == "write":
    rows = pyarrow.table({"id": [1, 2, 3]})
    catalog.create_table_if_not_exists(name, rows.schema).append(rows)
else:
    print(len(catalog.load_table(name).scan().to_arrow()))
