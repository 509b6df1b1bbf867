package tables_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// stored returns a table without validating it, as if an earlier, more lenient release had stored
// it.
func stored(text string) *tables.Table {
	return tables.NewTable("file:/x/00003-a.metadata.json", []byte(text))
}

// withColumns returns a schema with an id column followed by the given columns.
func withColumns(columns ...string) string {
	return `{"type":"struct","fields":[{"id":1,"name":"id","type":"long","required":true},` + join(columns...) + `]}`
}

func optionalColumn(id int, name, kind, more string) string {
	return fmt.Sprintf(`{"id":%d,"name":%q,"type":%q,"required":false%s}`, id, name, kind, more)
}

func TestDefaults(t *testing.T) {
	t.Parallel()
	base := create(t, 3)
	update := func(kind, value string) string {
		return addSchema(withColumns(optionalColumn(3, "c", kind, `,"write-default":`+value)))
	}
	for _, c := range []struct{ kind, valid, invalid string }{
		{"int", `2147483647`, `3000000000`},
		{"long", `9007199254740993`, `1.0`},
		{"float", `1e3`, `"NaN"`},
		{"decimal(9,2)", `"1.50"`, `"1.5"`},
		{"date", `"+10000-01-01"`, `"infinity"`},
		{"date", `"2024-02-29"`, `"2023-02-29"`},
		{"time", `"10:30"`, `"24:00:00"`},
		{"timestamp", `"2024-01-15T10:30:00"`, `"2024-01-15 10:30:00"`},
		{"timestamptz", `"2024-01-15T10:30:00Z"`, `"2024-01-15T10:30:00+02:00"`},
		{"timestamp_ns", `"2262-01-01T00:00:00"`, `"2263-01-01T00:00:00"`},
		{"uuid", `"f79c3e09-677c-4bbd-a479-3f349cb785e7"`, `"x"`},
		{"binary", `"0aFF"`, `"aGk="`},
		{"fixed[2]", `"00ff"`, `"00"`},
	} {
		expect(t, apply(t, base, update(c.kind, c.valid)), c.valid, "schemas", 1, "fields", 1, "write-default")
		checkRejected(t, base, update(c.kind, c.invalid), fault.Invalid, "Invalid default for c")
	}
	expect(t, apply(t, base, update("double", "0")), "0.0", "schemas", 1, "fields", 1, "write-default")
}

func TestUpdatesThatJavaCannotRead(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 3), addSpec(`{"name":"d","transform":"day","source-id":2}`))
	long := strings.Repeat("k", 50_001)
	for update, message := range map[string]string{
		join(addSchema(withColumns(optionalColumn(2, "ts", "string", ""))), currentIsLast):                                     "Invalid source type string for transform: day",
		addSchema(withColumns(optionalColumn(0, "a", "int", ""), optionalColumn(0, "b", "int", ""))):                           "multiple fields for id 0",
		addSchema(withColumns(`{"ID":3,"name":"c","type":"int","required":false}`)):                                            `column "c": id`,
		addSchema(withColumns(`{"id":3,"name":"c","type":{"type":"struct","fields":[]},"required":false,"write-default":{}}`)): "no default for this type",
		addSpec(`{"name":"z","transform":"zorder","source-ids":[1,2]}`):                                                        "field z has no source-id",
		snapshotV3(-1, 0, 1, start, 0, 1):                            "reserved to mean no snapshot",
		`{"action":"set-properties","updates":{"` + long + `":"v"}}`: "longer than 50000 bytes",
		join(snapshotV3(1, 0, 1, start, 0, 1), setRef(long, 1, "")):  "more than 50000 bytes",
		join(snapshotV3(1, 0, 1, start, 0, 1), `{"action":"add-encryption-key","encryption-key":{"key-id":"k","encrypted-key-metadata":"AA\nAA"}}`): "base64",
	} {
		checkRejected(t, base, update, fault.Invalid, message)
	}
	conflict := addSchema(withColumns(optionalColumn(2, "ts", "timestamp", ""), optionalColumn(3, "d", "int", "")))
	checkRejected(t, base, join(conflict, currentIsLast), fault.IllegalArgument, "sourced from different field in schema: d")
}

// The log lacks a snapshot that was current only within a commit. The remaining entries must be in order.
func TestClockSkewDoesNotAccumulate(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 2), join(snapshot(1, 0, 1, start), setRef("main", 1, "")))
	checkRejected(t, base, join(snapshot(2, 1, 2, start-50_000), setRef("main", 2, ""), snapshot(3, 2, 3, start-100_000), setRef("main", 3, "")),
		fault.Invalid, "before last snapshot log entry")
}

func TestRepairSchemas(t *testing.T) {
	t.Parallel()
	valid := string(apply(t, create(t, 3), addSpec(`{"name":"d","transform":"day","source-id":2}`)).Metadata)
	corrected := join(addSchema(withColumns(optionalColumn(2, "ts", "timestamp", ""))), currentIsLast)
	for _, c := range []struct{ old, new, repair string }{
		{`"name":"ts"`, `"name":"ts","write-default":"infinity"`, corrected + `,{"action":"remove-schemas","schema-ids":[0]}`},
		{`"name":"id"`, `"name":"d"`, corrected},
		{`"source-id":2`, `"source-ids":[2]`, `{"action":"remove-partition-specs","spec-ids":[1]}`},
	} {
		broken := stored(strings.Replace(valid, c.old, c.new, 1))
		if _, err := tables.ParseFile("x", broken.Metadata); err == nil {
			t.Errorf("%s was registered", c.new)
		}
		appended, err := tryApply(broken, `{"updates":[`+join(snapshotV3(1, 0, 1, start, 0, 1), setRef("main", 1, ""))+`]}`)
		if err != nil {
			t.Fatal(err)
		}
		broken = appended.Table
		if err := checkSchemaForScan(broken); err != nil {
			t.Error(err)
		}
		register(t, string(apply(t, broken, c.repair).Metadata))
	}
}

func TestRepairFutureTimestamps(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 2), join(snapshot(1, 0, 1, start), setRef("main", 1, "")))
	base = apply(t, base, join(snapshot(2, 1, 2, start+5000), setRef("main", 2, "")))
	base = apply(t, base, `{"action":"set-properties","updates":{"a":"b"}}`)
	broken := stored(strings.ReplaceAll(string(base.Metadata), fmt.Sprint(start+5000), fmt.Sprint(start+8*3_600_000)))
	for _, repair := range []string{join(snapshot(3, 2, 3, start), setRef("main", 3, "")), setRef("main", 1, ""), setRef("main", 2, "")} {
		repaired := register(t, string(apply(t, broken, repair).Metadata))
		expect(t, repaired, fmt.Sprint(start+1000), "last-updated-ms")
		expect(t, repaired, fmt.Sprint(start), "snapshot-log", 0, "timestamp-ms")
	}
}

func TestVersion1WithoutCurrentIDs(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 1), join(addSchema(threeColumns), currentIsLast, addSpec(byDay), specIsLast))
	for name, want := range map[string]string{"current-schema-id": "1", "default-spec-id": "1", "default-sort-order-id": "0"} {
		text := strings.Replace(string(base.Metadata), name, "other", 1)
		expect(t, register(t, text), want, name)
		expect(t, stored(text), want, name)
	}
}

// Paimon numbers columns from 0. iceberg-go cannot read such a table.
func TestSourceIDZero(t *testing.T) {
	t.Parallel()
	result, err := tryApply(create(t, 2), `{"updates":[`+join(addSchema(withColumns(optionalColumn(0, "c", "int", ""))), currentIsLast,
		addSpec(`{"name":"c","transform":"identity","source-id":0}`), specIsLast, `{"action":"upgrade-format-version","format-version":3}`)+`]}`)
	if err != nil {
		t.Fatal(err)
	}
	parts, err := register(t, string(result.Table.Metadata)).Parts()
	if err != nil {
		t.Fatal(err)
	}
	if fields, err := parts.PartitionFields(1); err != nil || len(fields) != 1 {
		t.Errorf("PartitionFields(1) = %v, %v; want one field", fields, err)
	}
}

func checkSchemaForScan(table *tables.Table) error {
	parts, err := table.Parts()
	if err == nil {
		_, err = parts.CurrentSchema()
	}
	return err
}

func TestLastColumnIDWithEmptyStruct(t *testing.T) {
	t.Parallel()
	created := build(t, `{"name":"t","schema":`+withColumns(`{"id":2,"name":"s","required":false,"type":{"type":"struct","fields":[]}}`)+`}`)
	expect(t, created, "2", "last-column-id")
}
