"""Reads TestPlanning's tables with PyIceberg. Each call and result is one line of JSON."""

import datetime
import decimal
import functools
import json
import math
import random
import sys
import uuid
import warnings
from typing import Any

from pyiceberg import expressions as e
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.expressions.parser import parse
from pyiceberg.io.pyarrow import ArrowScan
from pyiceberg.table import DataScan, Table
from pyiceberg.types import FixedType

SCANS = 8
COMPARISONS = {
    "=": e.EqualTo,
    "!=": e.NotEqualTo,
    "<": e.LessThan,
    "<=": e.LessThanOrEqual,
    ">": e.GreaterThan,
    ">=": e.GreaterThanOrEqual,
}


@functools.cache
def client(uri: str, mode: str) -> RestCatalog:
    return RestCatalog(mode, uri=uri, **{"scan-planning-mode": mode})


def values_by_column(table: Table) -> dict[str, list[Any]]:
    """Returns the values in the table that can be literals."""
    columns = table.scan().to_arrow().sort_by("id").drop_columns("list").flatten()
    return {
        name: [v for v in columns[name].to_pylist() if v is not None and (not isinstance(v, float) or not math.isnan(v))]
        for name in columns.column_names
        if name != "other" and "[ns" not in str(columns[name].type)
    }


def has_fixed_partition(table: Table) -> bool:
    """Java writes these partition values in a form that can crash PyIceberg's own planner."""
    return any(
        isinstance(field.field_type, FixedType)
        for schema in table.schemas().values()
        for spec in table.specs().values()
        for field in spec.partition_type(schema).fields
    )


def predicate(chance: random.Random, column: str, values: list[Any]) -> e.BooleanExpression:
    """Returns a predicate with a Python value, or one that was parsed from text."""
    choice = chance.randrange(10)
    if not values or choice == 0:
        return chance.choice([e.IsNull, e.NotNull])(column)
    value, operator = chance.choice(values), chance.choice(list(COMPARISONS))
    if choice == 1:
        return chance.choice([e.In, e.NotIn])(column, chance.choices(values, k=3))
    if choice < 5:
        if isinstance(value, str):
            return chance.choice([e.StartsWith, e.NotStartsWith])(column, value[:2])
        if isinstance(value, (datetime.date, datetime.time, uuid.UUID)):
            return parse(f"{column} {operator} '{str(value).replace(' ', 'T')}'")
        if isinstance(value, (float, decimal.Decimal)) and math.isfinite(value):
            return parse(f"{column} {operator} {value:f}")
        if type(value) is int:
            return parse(f"{column} {operator} {value}.5")
    return COMPARISONS[operator](column, value)


def row_filter(chance: random.Random, values: dict[str, list[Any]], depth: int) -> e.BooleanExpression:
    choice = chance.randrange(7)
    if depth == 0 or choice > 2:
        return predicate(chance, *chance.choice(list(values.items())))
    left, right = row_filter(chance, values, depth - 1), row_filter(chance, values, depth - 1)
    return [e.And(left, right), e.Or(left, right), e.Not(left)][choice]


def read(scan: DataScan, files_of: DataScan) -> dict[str, Any]:
    """Reads the rows of a scan from the files that another scan plans."""
    try:
        reader = ArrowScan(scan.table_metadata, scan.io, scan.projection(), scan.row_filter)
        rows = reader.to_table(files_of.plan_files()).flatten()
        # Python has no type for nanoseconds.
        columns = [(c.cast("int64") if "[ns" in str(c.type) else c).to_pylist() for c in rows.columns]
        return {"Rows": sorted(" ".join(map(str, row)) for row in zip(*columns, strict=True))}
    except Exception as error:
        return {"Error": repr(error)}


def scan_table(uri: str, seed: str) -> list[dict[str, Any]]:
    """Returns the results of all scans; see the scan type in the Go test."""
    chance = random.Random(seed)
    try:
        here, there = (client(uri, mode).load_table(("n", "t" + seed)) for mode in ("client", "server"))
        if has_fixed_partition(here):
            here = there
        values = values_by_column(here)
    except Exception as error:  # for example, the table has equality deletes
        return [{"Client": {"Error": repr(error)}}]
    results = []
    for i in range(SCANS):
        chosen = row_filter(chance, values, 2) if i else e.AlwaysTrue()
        snapshot = chance.choice(here.snapshots()).snapshot_id if i == SCANS - 1 else None
        local, remote = (table.scan(chosen, snapshot_id=snapshot) for table in (here, there))
        reference = here.scan(snapshot_id=snapshot) if here is there else local  # all files, if its own planner may crash
        result = {"Filter": repr(chosen), "Client": read(local, reference), "Server": read(remote, remote)}
        if result["Client"] != result["Server"]:
            result |= {"Unplanned": read(local, here.scan(snapshot_id=snapshot)), "Table": f"{here.schema()} {here.specs()}"}
        results.append(result)
    return results


if __name__ == "__main__":
    warnings.simplefilter("ignore")
    for line in sys.stdin:
        print(json.dumps({"Value": json.dumps(scan_table(*json.loads(line)[1:]))}), flush=True)
