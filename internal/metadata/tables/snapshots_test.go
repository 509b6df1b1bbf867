package tables_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

func TestAddSnapshot(t *testing.T) {
	t.Parallel()
	const big = 9007199254740993
	created := apply(t, create(t, 2), join(
		fmt.Sprintf(`{"action":"add-snapshot","snapshot":%s}`, snapshotText(big, 0, 1, start+500,
			`,"key-id":"k1","from-a-newer-engine":{"x":9007199254740995}`)),
		setRef("main", big, "")))
	expect(t, created, "9007199254740993", "current-snapshot-id")
	expect(t, created, "1", "last-sequence-number")
	expect(t, created, `"k1"`, "snapshots", 0, "key-id")
	expect(t, created, "9007199254740995", "snapshots", 0, "from-a-newer-engine", "x")
	expect(t, created, `{"main":{"snapshot-id":9007199254740993,"type":"branch"}}`, "refs")
	expect(t, created, `[{"snapshot-id":9007199254740993,"timestamp-ms":1700000000500}]`, "snapshot-log")
	expect(t, created, fmt.Sprint(start+1000), "last-updated-ms")
}

func TestInvalidSnapshots(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 2), join(snapshot(1, 0, 5, start), setRef("main", 1, "")))
	checkUnchanged(t, base, snapshot(1, 0, 6, start)) // the same files
	checkRejected(t, base, strings.Replace(snapshot(1, 0, 6, start), "snap-", "other-", 1), fault.StateUnknown, "The table contains a snapshot from this commit")
	checkRejected(t, base, join(snapshot(2, 0, 6, start), snapshot(2, 0, 6, start)), fault.IllegalArgument, "Snapshot already exists for id: 2")
	const stale = "Validation failed, please retry: Cannot add snapshot with sequence number 5 older than last sequence number 5"
	checkRejected(t, base, snapshot(2, 1, 5, start), fault.CommitFailed, stale)
	checkRejected(t, base, snapshot(2, 0, -1, start), fault.Invalid, "Invalid sequence number: -1")
	checkRejected(t, create(t, 1), snapshot(2, 0, 1, start), fault.Invalid, "Sequence number must be 0 in v1: 1")

	// A snapshot without a parent may have a low sequence number. The last sequence number of the table does not decrease.
	created := apply(t, base, snapshot(2, 0, 3, start))
	expect(t, created, "5", "last-sequence-number")
	checkRejected(t, created, snapshot(3, 1, 4, start), fault.CommitFailed, "Validation failed, please retry")
}

func TestSnapshotFields(t *testing.T) {
	t.Parallel()
	base := create(t, 2)
	created := apply(t, base, `{"action":"add-snapshot","snapshot":{"snapshot-id":1,"parent-snapshot-id":null,"sequence-number":1,
		"timestamp-ms":1700000000000,"manifest-list":"l","summary":{"operation":"append"},"first-row-id":null}}`)
	expect(t, created, `{"manifest-list":"l","sequence-number":1,"snapshot-id":1,"summary":{"operation":"append"},"timestamp-ms":1700000000000}`,
		"snapshots", 0)
	checkRejected(t, base, `{"action":"add-snapshot","snapshot":{"snapshot-id":1,"sequence-number":1,"timestamp-ms":1700000000000}}`, fault.Invalid,
		"Invalid snapshot: missing field manifest-list")
	apply(t, create(t, 1), `{"action":"add-snapshot","snapshot":{"snapshot-id":1,"timestamp-ms":1700000000000,"manifests":["m"]}}`)
}

// iceberg-go ignores the case of field names, but other libraries do not.
func TestSnapshotFieldsDifferingInCase(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 2), snapshot(1, 0, 1, start))
	checkRejected(t, base, `{"action":"add-snapshot","snapshot":{"snapshot-id":1,"SNAPSHOT-ID":2,"sequence-number":2,
		"timestamp-ms":1700000000000,"manifest-list":"l"}}`, fault.StateUnknown, "The table contains a snapshot from this commit")
}

func TestAddSnapshotToIncompleteTable(t *testing.T) {
	t.Parallel()
	create := func(updates string) error {
		commit, err := tables.ParseCommit([]byte(`{"requirements":[{"type":"assert-create"}],"updates":[` + updates + `]}`))
		if err != nil {
			t.Fatal(err)
		}
		_, err = commit.Apply(t.Context(), nil, at(start), metadatatest.UUIDs())
		return err
	}
	metadatatest.CheckError(t, create(snapshot(1, 0, 1, start)), fault.Invalid, "before a schema is added")
	schema := join(addSchema(twoColumns), currentIsLast)
	metadatatest.CheckError(t, create(join(schema, snapshot(1, 0, 1, start))), fault.Invalid, "before a partition spec is added")
	metadatatest.CheckError(t, create(join(schema, addSpec(""), snapshot(1, 0, 1, start))), fault.Invalid, "before a sort order is added")
}

func TestRowLineage(t *testing.T) {
	t.Parallel()
	base := create(t, 3)
	created := apply(t, base, join(snapshotV3(1, 0, 1, start, 0, 100), setRef("main", 1, "")))
	expect(t, created, "100", "next-row-id")
	created = apply(t, created, join(snapshotV3(2, 1, 2, start, 100, 0), setRef("main", 2, "")))
	expect(t, created, "100", "next-row-id")

	checkRejected(t, created, snapshotV3(3, 2, 3, start, 99, 5), fault.CommitFailed,
		"Validation failed, please retry: Cannot add a snapshot, first-row-id is behind table next-row-id: 99 < 100")
	checkRejected(t, created, snapshot(3, 2, 3, start), fault.Invalid, "Cannot add a snapshot: first-row-id is null")
	checkRejected(t, created, fmt.Sprintf(`{"action":"add-snapshot","snapshot":%s}`, snapshotText(3, 2, 3, start, `,"first-row-id":100`)),
		fault.Invalid, "added-rows is null")
	checkRejected(t, created, snapshotV3(3, 2, 3, start, 100, -1), fault.Invalid, "added-rows is negative: -1")
	checkRejected(t, created, snapshotV3(3, 2, 3, start, 1<<62, 1<<62), fault.Invalid, "too many rows")

	// The snapshot may skip row IDs.
	created = apply(t, created, snapshotV3(4, 2, 3, start, 150, 10))
	expect(t, created, "160", "next-row-id")
}

func TestSetSnapshotRef(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 2), join(snapshot(1, 0, 1, start), snapshot(2, 1, 2, start+1), setRef("main", 1, "")))
	created := apply(t, base, setRef("audit", 2, `,"min-snapshots-to-keep":3,"max-snapshot-age-ms":9007199254740993,"max-ref-age-ms":5,"owner":"x"`))
	expect(t, created, `{"max-ref-age-ms":5,"max-snapshot-age-ms":9007199254740993,"min-snapshots-to-keep":3,"owner":"x","snapshot-id":2,"type":"branch"}`,
		"refs", "audit")
	checkUnchanged(t, created, setRef("audit", 2, `,"max-ref-age-ms":5,"owner":"x","max-snapshot-age-ms":9007199254740993,"min-snapshots-to-keep":3`))
	checkUnchanged(t, created, setRef("main", 1, `,"max-ref-age-ms":null`))
	created = apply(t, created, `{"action":"set-snapshot-ref","ref-name":"audit","type":"TAG","snapshot-id":2}`)
	expect(t, created, `{"snapshot-id":2,"type":"tag"}`, "refs", "audit")

	checkRejected(t, base, setRef("x", 9, ""), fault.Invalid, "Cannot set x to unknown snapshot: 9")
	checkRejected(t, base, `{"action":"set-snapshot-ref","ref-name":"main","type":"tag","snapshot-id":1}`, fault.Invalid,
		"Cannot set main to a tag, it must be a branch")
}

func TestRollback(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 2), join(snapshot(1, 0, 1, start), setRef("main", 1, "")))
	base = apply(t, base, join(snapshot(2, 1, 2, start+1), setRef("main", 2, "")))
	created := apply(t, base, setRef("main", 1, ""))
	expect(t, created, fmt.Sprintf(`[{"snapshot-id":1,"timestamp-ms":%d},{"snapshot-id":2,"timestamp-ms":%d},{"snapshot-id":1,"timestamp-ms":%d}]`,
		start, start+1, start+1000), "snapshot-log")
}

func TestTemporaryCurrentSnapshot(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 2), join(snapshot(1, 0, 1, start), setRef("main", 1, "")))
	created := apply(t, base, join(snapshot(2, 1, 2, start+1), setRef("main", 2, ""), snapshot(3, 2, 3, start+2), setRef("main", 3, "")))
	expect(t, created, fmt.Sprintf(`[{"snapshot-id":1,"timestamp-ms":%d},{"snapshot-id":3,"timestamp-ms":%d}]`, start, start+2), "snapshot-log")
	expect(t, created, "3", "last-sequence-number")
}

func TestRemoveSnapshots(t *testing.T) {
	t.Parallel()
	statistics := `{"action":"set-statistics","snapshot-id":2,"statistics":{"snapshot-id":2,"statistics-path":"s","file-size-in-bytes":1,"file-footer-size-in-bytes":1,"blob-metadata":[]}}`
	partition := `{"action":"set-partition-statistics","partition-statistics":{"snapshot-id":2,"statistics-path":"p","file-size-in-bytes":1}}`
	base := create(t, 2)
	for id := int64(1); id <= 3; id++ {
		base = apply(t, base, join(snapshot(id, id-1, id, start+id), setRef("main", id, "")))
	}
	base = apply(t, base, join(setRef("old", 2, ""), statistics, partition))
	checkRejected(t, base, `{"action":"remove-snapshots","snapshot-ids":[2]}`, fault.CommitFailed, "snapshot 2: branch old refers to it")
	checkRejected(t, base, `{"action":"remove-snapshots","snapshot-ids":[3]}`, fault.CommitFailed, "snapshot 3: branch main refers to it")
	created := apply(t, base, `{"action":"remove-snapshots","snapshot-ids":[2,77]},{"action":"remove-snapshot-ref","ref-name":"old"}`)
	expect(t, created, "3", "snapshots", 1, "snapshot-id")
	expect(t, created, fmt.Sprintf(`[{"snapshot-id":3,"timestamp-ms":%d}]`, start+3), "snapshot-log")
	expect(t, created, `{"main":{"snapshot-id":3,"type":"branch"}}`, "refs")
	expect(t, created, "[]", "statistics")
	expect(t, created, "[]", "partition-statistics")
	checkUnchanged(t, created, `{"action":"remove-snapshots","snapshot-ids":[2]}`)

	// If main is removed with its snapshot, the table has no current snapshot.
	created = apply(t, created, `{"action":"remove-snapshot-ref","ref-name":"main"},{"action":"remove-snapshots","snapshot-ids":[3]}`)
	expect(t, created, "-1", "current-snapshot-id")
	expect(t, created, "{}", "refs")
	expect(t, created, "[]", "snapshot-log")
	expect(t, created, "1", "snapshots", 0, "snapshot-id")
}

func TestRemoveSnapshotRef(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 3), join(snapshotV3(1, 0, 1, start, 0, 1), setRef("main", 1, "")))
	created := apply(t, base, `{"action":"remove-snapshot-ref","ref-name":"main"}`)
	expect(t, created, "", "current-snapshot-id")
	expect(t, created, "{}", "refs")
	expect(t, created, fmt.Sprintf(`[{"snapshot-id":1,"timestamp-ms":%d}]`, start), "snapshot-log")
	expect(t, created, "1", "snapshots", 0, "snapshot-id")
	checkUnchanged(t, created, `{"action":"remove-snapshot-ref","ref-name":"main"}`)
}

func TestClockSkew(t *testing.T) {
	t.Parallel()
	// If the clock of a writer is up to a minute ahead, the time of the table follows it.
	ahead := apply(t, create(t, 2), join(snapshot(1, 0, 1, start+61_000), setRef("main", 1, "")))
	expect(t, ahead, fmt.Sprint(start+61_000), "last-updated-ms")
	created := apply(t, ahead, `{"action":"set-properties","updates":{"a":"b"}}`)
	expect(t, created, fmt.Sprint(start+61_000), "last-updated-ms")
	checkRejected(t, ahead, join(snapshot(2, 1, 2, start+61_001), setRef("main", 2, "")), fault.IllegalArgument, "ahead of the server's time")
	// A snapshot may be up to a minute older than the previous one.
	apply(t, ahead, join(snapshot(2, 1, 2, start+1000), setRef("main", 2, "")))
	checkRejected(t, ahead, join(snapshot(2, 1, 2, start+999), setRef("main", 2, "")), fault.Invalid,
		"Invalid snapshot timestamp 1700000000999: before last snapshot log entry at 1700000061000")
}
