package tables_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

func register(t testing.TB, text string) *tables.Table {
	t.Helper()
	base, err := tables.ParseFile("file:/x/00003-a.metadata.json", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return base
}

func TestCommitKeepsUnknownFields(t *testing.T) {
	t.Parallel()
	base := register(t, newest)
	if string(base.Metadata) != newest {
		t.Error("the text of the file has changed")
	}
	created := apply(t, base, `{"action":"set-properties","updates":{"new":"1"}}`)
	before, after := metadatatest.Decode(t, base.Metadata), metadatatest.Decode(t, created.Metadata)
	properties, _ := after["properties"].(map[string]any)
	delete(properties, "new")
	// Version 3 requires this list.
	delete(after, "partition-statistics")
	log, _ := after["metadata-log"].([]any)
	if len(log) != 2 {
		t.Fatalf("metadata-log %v", log)
	}
	after["metadata-log"] = log[:1]
	delete(before, "last-updated-ms")
	delete(after, "last-updated-ms")
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("the commit changed unrelated fields (-before +after):\n%s", diff)
	}
	for _, exactly := range []string{
		`"lineage": [1.000, {"deep": 9007199254740999}]`, `\u00fcnic\u00f6de`,
		"9C12D441-03FE-4693-9A96-A0705DDF69C1", `"big": 9223372036854775808`, `"x-order": null`,
	} {
		if !strings.Contains(string(created.Metadata), exactly) {
			t.Errorf("the text %s has changed", exactly)
		}
	}
}

func TestCommitToOldestTable(t *testing.T) {
	t.Parallel()
	base := register(t, oldest)
	created := apply(t, base, `{"action":"set-properties","updates":{"new":"1"}}`)
	for name, want := range map[string]string{
		"schemas":               `[` + metadatatest.Member(t, created.Metadata, "schema") + `]`,
		"current-schema-id":     "0",
		"partition-specs":       `[{"fields":[{"name":"x","source-id":1,"transform":"identity"}],"spec-id":0}]`,
		"default-spec-id":       "0",
		"last-partition-id":     "1000",
		"sort-orders":           `[{"fields":[],"order-id":0}]`,
		"default-sort-order-id": "0",
		"refs":                  `{"main":{"snapshot-id":9223372036854775807,"type":"branch"}}`,
		"current-snapshot-id":   "9223372036854775807",
		"vendor-extension":      `{"a":[1,2.50,1e3]}`,
		"table-uuid":            "",
	} {
		expect(t, created, want, name)
	}
	expect(t, created, "12345678901234567890", "snapshots", 0, "vendor.note", "kept")

	two := apply(t, base, `{"action":"upgrade-format-version","format-version":2}`)
	expect(t, two, `"00000000-0000-4000-8000-000000000001"`, "table-uuid")
	expect(t, two, `["s3://bucket/old/m1.avro"]`, "snapshots", 0, "manifests")
	expect(t, two, "", "schema")
	assigned := apply(t, base, `{"action":"assign-uuid","uuid":"11111111-1111-4111-8111-111111111111"}`)
	expect(t, assigned, `"11111111-1111-4111-8111-111111111111"`, "table-uuid")
}

// After any valid updates, iceberg-go can read the table, and unknown fields are unchanged.
func TestRandomUpdates(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		version := rapid.IntRange(1, 3).Draw(t, "version")
		base := createWithUnknownField(t, version)
		sequence, next := int64(0), int64(0)
		var snapshots []int64
		for i := range rapid.IntRange(1, 12).Draw(t, "commits") {
			update := drawUpdate(t, base, i, version, &sequence, &next, &snapshots)
			result, err := tryApply(base, `{"updates":[`+update+`]}`)
			if err != nil {
				continue
			}
			created := result.Table
			if _, err := tables.ParseFile("x", created.Metadata); err != nil {
				t.Fatalf("after %s: %v", update, err)
			}
			if got := decodeField(t, created, "x-unknown"); got != "9007199254740993" {
				t.Fatalf("after %s the unknown member is %s", update, got)
			}
			created.MetadataLocation = fmt.Sprintf("%05d-x", i)
			base = created
		}
		for _, id := range snapshots {
			if !strings.Contains(string(base.Metadata), fmt.Sprintf(`"snapshot-id":%d,"timestamp-ms"`, id)) &&
				!strings.Contains(string(base.Metadata), `"removed":"1"`) {
				t.Fatalf("snapshot %d was removed", id)
			}
		}
	})
}

func decodeField(t *rapid.T, created *tables.Table, name string) string {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(created.Metadata, &members); err != nil {
		t.Fatal(err)
	}
	return string(members[name])
}

// createWithUnknownField creates a table and adds an x-unknown field to its metadata.
func createWithUnknownField(t *rapid.T, version int) *tables.Table {
	request, err := tables.ParseCreate(fmt.Appendf(nil, `{"name":"t","schema":%s,"properties":{"format-version":"%d"}}`, twoColumns, version))
	if err != nil {
		t.Fatal(err)
	}
	created, err := request.Build(location, at(start), metadatatest.UUIDs())
	if err != nil {
		t.Fatal(err)
	}
	created.Metadata = append([]byte(`{"x-unknown":9007199254740993,`), created.Metadata[1:]...)
	return created
}

// drawUpdate returns random updates for a table of the given format version, and appends the IDs of
// new snapshots to snapshots.
func drawUpdate(t *rapid.T, base *tables.Table, i, version int, sequence, next *int64, snapshots *[]int64) string {
	column := rapid.IntRange(1, 9).Draw(t, "column")
	pick := func() int64 {
		if len(*snapshots) == 0 {
			return 1
		}
		return rapid.SampledFrom(*snapshots).Draw(t, "snapshot")
	}
	switch rapid.IntRange(0, 11).Draw(t, "update") {
	case 0:
		return join(addSchema(fmt.Sprintf(`{"type":"struct","fields":[{"id":1,"name":"id","type":"long","required":true},
			{"id":2,"name":"ts","type":"timestamp","required":false},{"id":%d,"name":"c%d","type":"int","required":false}]}`,
			column+2, column)), currentIsLast)
	case 1:
		return join(addSpec(fmt.Sprintf(`{"name":"b%d","transform":"bucket[%d]","source-id":1}`, column, column)), specIsLast)
	case 2:
		return join(addOrder(byID), orderIsLast, addOrder(byTS))
	case 3:
		return `{"action":"set-default-sort-order","sort-order-id":0}`
	case 4:
		return fmt.Sprintf(`{"action":"set-properties","updates":{"k%d":"v"}}`, column)
	case 5:
		return fmt.Sprintf(`{"action":"upgrade-format-version","format-version":%d}`, version)
	case 6:
		return setRef(fmt.Sprint("r", column), pick(), "")
	case 7:
		return setRef("main", pick(), `,"max-ref-age-ms":9007199254740993`)
	case 8:
		return join(fmt.Sprintf(`{"action":"remove-snapshots","snapshot-ids":[%d]}`, pick()), `{"action":"set-properties","updates":{"removed":"1"}}`)
	case 9:
		return fmt.Sprintf(`{"action":"set-current-schema","schema-id":%d}`, column%3)
	case 10:
		return fmt.Sprintf(`{"action":"set-default-spec","spec-id":%d}`, column%3)
	}
	id := int64(1)<<62 + int64(i)
	*snapshots = append(*snapshots, id)
	if version == 1 {
		// Without sequence numbers, only the parent shows that the snapshot replaces no rows of a concurrent writer.
		current, _ := strconv.ParseInt(decodeField(t, base, "current-snapshot-id"), 10, 64) // 0 or -1 if there is none
		return join(snapshot(id, max(current, 0), 0, start+int64(i)), setRef("main", id, ""))
	}
	*sequence++
	first := *next
	if version == 3 {
		*next += 10
		return join(snapshotV3(id, 0, *sequence, start+int64(i), first, 10), setRef("main", id, ""))
	}
	return join(snapshot(id, 0, *sequence, start+int64(i)), setRef("main", id, ""))
}

// oldest is metadata as the earliest version 1 writers produced it. It has one schema, a spec
// without IDs, and a snapshot that lists its manifests. It has no sort orders, refs or UUID.
const oldest = `{
  "format-version": 1,
  "location": "s3://bucket/old",
  "last-updated-ms": 1602638573590,
  "last-column-id": 3,
  "schema": {"type": "struct", "fields": [
    {"id": 1, "name": "x", "required": true, "type": "long"},
    {"id": 2, "name": "y", "required": true, "type": "long", "doc": "comment"},
    {"id": 3, "name": "z", "required": true, "type": "long"}]},
  "partition-spec": [{"name": "x", "transform": "identity", "source-id": 1}],
  "properties": {"owner": "old"},
  "current-snapshot-id": 9223372036854775807,
  "snapshots": [{"snapshot-id": 9223372036854775807, "timestamp-ms": 1602638573000,
    "manifests": ["s3://bucket/old/m1.avro"], "vendor.note": {"kept": 12345678901234567890}}],
  "vendor-extension": {"a": [1, 2.50, 1e3]}
}`

// newest is version 3 metadata with unknown fields at every level, as a newer engine might write.
const newest = `{
  "format-version": 3,
  "table-uuid": "9C12D441-03FE-4693-9A96-A0705DDF69C1",
  "location": "abfss://c@a.dfs.core.windows.net/t",
  "last-sequence-number": 9007199254740993,
  "last-updated-ms": 1700000000000,
  "last-column-id": 3,
  "next-row-id": 9007199254740995,
  "current-schema-id": 1,
  "schemas": [
    {"type": "struct", "schema-id": 0, "fields": [{"id": 1, "name": "a", "required": true, "type": "long"}]},
    {"type": "struct", "schema-id": 1, "identifier-field-ids": [1], "x-schema": true, "fields": [
      {"id": 1, "name": "a", "required": true, "type": "long", "initial-default": 9007199254740997, "x-field": {"mask": "***"}},
      {"id": 2, "name": "v", "required": false, "type": "variant"},
      {"id": 3, "name": "ns", "required": false, "type": "timestamptz_ns"}]}],
  "default-spec-id": 0,
  "partition-specs": [{"spec-id": 0, "x-spec": 1, "fields": [
    {"source-id": 1, "field-id": 1000, "name": "a_b", "transform": "bucket[8]", "x-part": "p"}]}],
  "last-partition-id": 1000,
  "default-sort-order-id": 1,
  "sort-orders": [{"order-id": 1, "x-order": null, "fields": [
    {"transform": "identity", "source-id": 1, "direction": "asc", "null-order": "nulls-first", "x-sort": 7}]}],
  "properties": {"k": "\u00fcnic\u00f6de \ud83d\ude00"},
  "current-snapshot-id": 2,
  "refs": {"main": {"snapshot-id": 2, "type": "branch", "x-ref": "r"}, "t": {"snapshot-id": 1, "type": "tag"}},
  "snapshots": [
    {"snapshot-id": 1, "sequence-number": 1, "timestamp-ms": 1699999999000, "manifest-list": "l1",
      "summary": {"operation": "append", "x-summary": "s"}, "schema-id": 0, "first-row-id": 0, "added-rows": 5},
    {"snapshot-id": 2, "parent-snapshot-id": 1, "sequence-number": 2, "timestamp-ms": 1699999999500, "manifest-list": "l2",
      "summary": {"operation": "quantum-leap"}, "schema-id": 1, "first-row-id": 5, "added-rows": 5, "key-id": "k1",
      "x-snapshot": {"big": 9223372036854775808}}],
  "snapshot-log": [{"snapshot-id": 1, "timestamp-ms": 1699999999000, "x-log": 1}, {"snapshot-id": 2, "timestamp-ms": 1699999999500}],
  "metadata-log": [{"metadata-file": "m0", "timestamp-ms": 1699999998000, "x-log": 2}],
  "statistics": [{"snapshot-id": 1, "statistics-path": "p", "file-size-in-bytes": 1, "file-footer-size-in-bytes": 1,
    "blob-metadata": [], "x-stat": 3}],
  "encryption-keys": [{"key-id": "k1", "encrypted-key-metadata": "AAAA", "x-key": 4}],
  "x-table": {"lineage": [1.000, {"deep": 9007199254740999}]}
}`
