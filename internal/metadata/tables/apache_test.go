package tables_test

import (
	_ "embed"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// The tests in this file check that the engine accepts every commit that Apache's CatalogHandlers,
// TableMetadata.Builder and MetadataUpdateParser accept, as of Apache commit 7f879b1.

const (
	located      = `{"action":"set-location","location":"file:/tmp/new"}`
	currentIs0   = `{"action":"set-current-schema","schema-id":0}`
	sortedByNone = `{"action":"add-sort-order","sort-order":{"order-id":0,"fields":[]}}`
	sortedByID   = `{"action":"add-sort-order","sort-order":{"order-id":1,"fields":[` + byID + `]}}`
)

// duckCommits holds the request bodies, one per line, that DuckDB 1.5.5 sent for these statements:
//
//	CREATE TABLE t(id BIGINT NOT NULL, ts TIMESTAMP, tags VARCHAR[]) PARTITIONED BY (day(ts));
//	INSERT INTO t VALUES (1, TIMESTAMP '2026-01-01 00:00:00', ['a']);
//	ALTER TABLE t ADD COLUMN more INTEGER;
//	ALTER TABLE t SET PARTITIONED BY (id);
//
//go:embed testdata/duckdb.jsonl
var duckCommits string

func TestDuckDBCommits(t *testing.T) {
	t.Parallel()
	var created *tables.Table
	for i, body := range strings.Split(strings.TrimSpace(duckCommits), "\n") {
		commit, err := tables.ParseCommit([]byte(body))
		if err != nil {
			t.Fatal(err)
		}
		result, err := commit.Apply(t.Context(), created, at(1_797_524_150_000), metadatatest.UUIDs())
		if err != nil {
			t.Fatalf("commit %d: %v", i, err)
		}
		created = result.Table
		mustParse(t, created)
	}
	for name, want := range map[string]string{
		"current-schema-id": "1", "default-spec-id": "1", "default-sort-order-id": "0", "last-column-id": "5", "last-partition-id": "1001",
	} {
		expect(t, created, want, name)
	}
}

// createOrders lists table-creating commits whose updates are ordered differently from the Java
// client's. The numbers are the expected current schema, default spec and default sort order.
var createOrders = map[string]struct {
	updates string
	ids     [3]int
}{
	"current schema last":            {join(located, addSchema(twoColumns), addSpec(""), specIsLast, sortedByNone, orderIsLast, currentIsLast), [3]int{0, 0, 0}},
	"current schema first":           {join(currentIs0, addSchema(twoColumns), located), [3]int{0, 0, 0}},
	"no current schema":              {join(addSchema(twoColumns), addSpec(byTen), sortedByNone, located), [3]int{0, 0, 0}},
	"sort order not created default": {join(addSchema(twoColumns), addOrder(byTenOrder), located), [3]int{0, 0, 0}},
	"default spec first":             {join(`{"action":"set-default-spec","spec-id":1}`, addSchema(twoColumns), addSpec(""), addSpec(byTen), located), [3]int{0, 1, 0}},
	"default sort order first":       {join(`{"action":"set-default-sort-order","sort-order-id":1}`, addSchema(twoColumns), addOrder(byTenOrder), located), [3]int{0, 0, 1}},
	"second schema current":          {join(addSchema(twoColumns), addSpec(""), addSchema(threeColumns), located, currentIsLast), [3]int{1, 0, 0}},
	"version last":                   {join(addSchema(`{"type":"struct","fields":[{"id":1,"name":"v","type":"variant","required":false}]}`), located, `{"action":"upgrade-format-version","format-version":3}`), [3]int{0, 0, 0}},
	"uuid twice":                     {join(`{"action":"assign-uuid","uuid":"11111111-1111-4111-8111-111111111111"}`, `{"action":"assign-uuid","uuid":"22222222-2222-4222-8222-222222222222"}`, addSchema(twoColumns), located), [3]int{0, 0, 0}},
}

const (
	byTen      = `{"name":"id_bucket","transform":"bucket[4]","source-id":10}`
	byTenOrder = `{"transform":"identity","source-id":10,"direction":"asc","null-order":"nulls-first"}`
)

func TestCreateCommitInAnyOrder(t *testing.T) {
	t.Parallel()
	for name, c := range createOrders {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			result, err := createByCommit(`{` + createRequired + `,"updates":[` + c.updates + `]}`)
			if err != nil {
				t.Fatal(err)
			}
			mustParse(t, result.Table)
			for i, member := range []string{"current-schema-id", "default-spec-id", "default-sort-order-id"} {
				expect(t, result.Table, fmt.Sprint(c.ids[i]), member)
			}
		})
	}
}

// Apache's implementation rejects these orders too.
func TestCreateCommitInInvalidOrder(t *testing.T) {
	t.Parallel()
	for updates, text := range map[string]string{
		join(addSpec(""), addSchema(twoColumns), located):                                                               "Table has no current schema",
		join(sortedByID, addSchema(twoColumns), located):                                                                "Table has no current schema",
		join(currentIsLast, addSchema(twoColumns), located):                                                             "no schema has been added",
		join(`{"action":"set-current-schema","schema-id":1}`, addSchema(twoColumns), located):                           "unknown schema: 1",
		join(addSchema(twoColumns), `{"action":"set-default-spec","spec-id":1}`, located):                               "unknown spec: 1",
		join(addSchema(twoColumns), `{"action":"set-default-sort-order","sort-order-id":1}`, located):                   "unknown sort order: 1",
		join(addSchema(twoColumns), snapshot(1, 0, 1, start), addSpec(""), sortedByNone, located):                       "before a partition spec is added",
		join(addSchema(twoColumns), addSpec(""), sortedByNone, setRef("x", 1, ""), snapshot(1, 0, 1, start)):            "unknown snapshot: 1",
		join(addSchema(twoColumns), addSpec(byTen), addSchema(`{"type":"struct","fields":[]}`), currentIsLast, located): "Cannot find source column",
	} {
		_, err := createByCommit(`{` + createRequired + `,"updates":[` + updates + `]}`)
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%s\n got %v\nwant %s", updates, err, text)
		}
	}
}

// optionalFields lists updates with as few fields as Apache accepts. Some optional fields are null.
var optionalFields = []string{
	`{"action":"ADD-Schema","last-column-id":null,"schema":{"schema-id":null,"identifier-field-ids":null,"x":null,"type":"struct","fields":[
		{"id":1,"name":"id","required":true,"type":"long","doc":null,"initial-default":null,"write-default":null},
		{"id":2,"name":"ts","required":false,"type":{"type":"list","element-id":5,"element":"int","element-required":false,"x":null}},
		{"id":3,"name":"s","required":false,"type":{"type":"struct","fields":[{"id":4,"name":"x","required":false,"type":"int","doc":null}]}},
		{"id":6,"name":"m","required":false,"doc":"null","type":{"type":"map","key-id":7,"key":"int","value-id":8,"value-required":false,"value":
			{"type":"struct","fields":[{"id":9,"name":"x","required":false,"type":"int","doc":null}]}}}]}}`,
	`{"action":"add-spec","spec":{"spec-id":null,"fields":[
		{"name":"d","transform":"day","source-id":2,"field-id":null,"source-ids":null}]}}`,
	`{"action":"add-sort-order","sort-order":{"order-id":null,"fields":[
		{"transform":"identity","source-id":1,"source-ids":null,"direction":"asc","null-order":"nulls-first"}]}}`,
	`{"action":"add-snapshot","snapshot":{"snapshot-id":3,"parent-snapshot-id":null,"sequence-number":null,"timestamp-ms":1700000000000,
		"manifest-list":"l","manifests":null,"summary":null,"schema-id":null,"first-row-id":0,"added-rows":1,"key-id":null}}`,
	`{"action":"add-snapshot","snapshot":{"snapshot-id":4,"sequence-number":1,"timestamp-ms":1700000000000,
		"manifest-list":"l","summary":{"operation":null,"engine":"x","note":null},"first-row-id":0,"added-rows":1}}`,
	`{"action":"add-snapshot","snapshot":{"snapshot-id":5,"sequence-number":1,"timestamp-ms":1700000000000,
		"manifest-list":"l","summary":{"operation":"from-a-newer-engine"},"first-row-id":0,"added-rows":1}}`,
	`{"action":"set-snapshot-ref","ref-name":"b","type":"BRANCH","snapshot-id":1,"min-snapshots-to-keep":null,
		"max-snapshot-age-ms":null,"max-ref-age-ms":null}`,
	`{"action":"set-snapshot-ref","ref-name":"t","type":"Tag","snapshot-id":1,"min-snapshots-to-keep":null,
		"max-snapshot-age-ms":null,"max-ref-age-ms":5}`,
	`{"action":"set-statistics","snapshot-id":null,"statistics":{"snapshot-id":77,"statistics-path":"p","file-size-in-bytes":1,
		"file-footer-size-in-bytes":1,"key-metadata":null,"blob-metadata":[{"type":"t","snapshot-id":1,"sequence-number":1,
		"fields":[],"properties":null}]}}`,
	`{"action":"set-partition-statistics","partition-statistics":{"snapshot-id":77,"statistics-path":"p","file-size-in-bytes":1,"x":null}}`,
	`{"action":"add-encryption-key","encryption-key":{"key-id":"x","encrypted-key-metadata":"AAAA","encrypted-by-id":null,"properties":null}}`,
	`{"action":"set-properties","updates":{"a":"null"},"updated":null}`,
	`{"action":"set-properties","updates":null,"updated":{"a":"b"}}`,
	`{"action":"remove-properties","removals":null,"removed":["owner"]}`,
	`{"action":"set-location","location":"relative, or anything"}`,
	`{"action":"remove-snapshots","snapshot-ids":[2,99]}`,
	`{"action":"remove-snapshot-ref","ref-name":"main"}`,
}

// Null means the same as an absent field, and the metadata does not contain it.
func TestOptionalFields(t *testing.T) {
	t.Parallel()
	base := apply(t, build(t, `{"name":"t","schema":`+twoColumns+`,"properties":{"format-version":"3","owner":"x"}}`),
		join(snapshotV3(1, 0, 1, start, 0, 0), snapshotV3(2, 0, 1, start, 0, 0), setRef("main", 1, "")))
	for _, update := range optionalFields {
		absent, err := rawjson.Canonical([]byte(update))
		if err != nil {
			t.Fatal(err)
		}
		with, without := apply(t, base, update), apply(t, base, absent)
		if diff := cmp.Diff(metadatatest.Member(t, without.Metadata), metadatatest.Member(t, with.Metadata)); diff != "" {
			t.Errorf("%s\nabsent and null differ: %s", update, diff)
		}
	}
}

func TestCreateWithNulls(t *testing.T) {
	t.Parallel()
	created := build(t, `{"name":"t","location":null,"stage-create":null,"properties":null,
		"schema":{"type":"struct","schema-id":null,"identifier-field-ids":null,"fields":[
			{"id":1,"name":"a","type":"long","required":true,"doc":null,"initial-default":null}]},
		"partition-spec":{"spec-id":null,"fields":[{"name":"p","transform":"identity","source-id":1,"field-id":null}]},
		"write-order":{"order-id":null,"fields":[{"transform":"identity","source-id":1,"direction":"asc","null-order":"nulls-first","x":null}]}}`)
	if strings.Contains(string(created.Metadata), ":null") {
		t.Errorf("the metadata contains null: %s", created.Metadata)
	}
}

// Apache accepts these updates. The name of each case is the reason why this engine rejects it.
func TestStricterThanApache(t *testing.T) {
	t.Parallel()
	base := create(t, 2)
	for reason, c := range map[string]struct {
		update string
		kind   fault.Kind
		text   string
	}{
		"readers recognise a table by its uuid":     {`{"action":"assign-uuid","uuid":"11111111-1111-4111-8111-111111111111"}`, fault.IllegalArgument, "Cannot reassign uuid"},
		"iceberg-go cannot read version 4":          {`{"action":"upgrade-format-version","format-version":4}`, fault.IllegalArgument, "unsupported format version: v4"},
		"the specification has keys from version 3": {`{"action":"add-encryption-key","encryption-key":{"key-id":"x","encrypted-key-metadata":"AAAA"}}`, fault.Invalid, "not supported until v3"},
		"a table without location has no files":     {`{"action":"set-location","location":""}`, fault.IllegalArgument, "Invalid location"},
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			checkRejected(t, base, c.update, c.kind, c.text)
		})
	}
}
