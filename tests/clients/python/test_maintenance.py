"""Tests of snapshot expiry, rollback, and the removal of refs and partition fields."""

from conftest import PEOPLE, names_by_id, people
from pyiceberg.transforms import BucketTransform


def test_expire_snapshots(catalog, namespace):
    table = catalog.create_table((namespace, "t"), PEOPLE)
    for row in (1, 2, 3):
        table.append(people((row, "a")))
    first, second, third = (snapshot.snapshot_id for snapshot in table.snapshots())
    table.manage_snapshots().create_tag(first, "old").commit()
    table.manage_snapshots().remove_tag("old").commit()
    table.maintenance.expire_snapshots().by_id(first).commit()

    table = catalog.load_table((namespace, "t"))
    assert [snapshot.snapshot_id for snapshot in table.snapshots()] == [second, third]
    assert [entry.snapshot_id for entry in table.history()] == [second, third]
    assert list(table.refs()) == ["main"]
    table.manage_snapshots().rollback_to_snapshot(second).commit()
    assert sorted(names_by_id(catalog.load_table((namespace, "t")).scan().to_arrow())) == [1, 2]


def test_replace_partition_field(catalog, namespace):
    table = catalog.create_table((namespace, "t"), PEOPLE)
    table.update_spec().add_identity("name").commit()
    table.append(people((1, "a")))
    table.update_spec().remove_field("name").add_field("id", BucketTransform(4), "by_id").commit()
    table.append(people((2, "b")))

    table = catalog.load_table((namespace, "t"))
    assert [(field.field_id, field.name) for field in table.spec().fields] == [(1001, "by_id")]
    assert names_by_id(table.scan().to_arrow()) == {1: "a", 2: "b"}
