package tables_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// start is the creation time of test tables, in Unix milliseconds.
const start = int64(1_700_000_000_000)

func at(ms int64) time.Time { return time.UnixMilli(ms) }

const (
	twoColumns = `{"type":"struct","schema-id":7,"fields":[
		{"id":10,"name":"id","type":"long","required":true},
		{"id":20,"name":"ts","type":"timestamp","required":false}]}`
	location = "file:/tmp/ns/tbl"
)

// create returns a table with two columns.
func create(t testing.TB, version int) *tables.Table {
	t.Helper()
	return build(t, fmt.Sprintf(`{"name":"t","schema":%s,"properties":{"format-version":"%d"}}`, twoColumns, version))
}

func build(t testing.TB, body string) *tables.Table {
	t.Helper()
	request, err := tables.ParseCreate([]byte(body))
	if err != nil {
		t.Fatal(err)
	}
	created, err := request.Build(location, at(start), metadatatest.UUIDs())
	if err != nil {
		t.Fatal(err)
	}
	mustParse(t, created)
	return created
}

// mustParse validates all of a table's metadata.
func mustParse(t testing.TB, created *tables.Table) {
	t.Helper()
	if _, err := tables.ParseFile("result", created.Metadata); err != nil {
		t.Fatalf("ParseFile() rejected the resulting metadata: %v\n%s", err, created.Metadata)
	}
}

// apply applies updates one second after the table's creation.
func apply(t testing.TB, base *tables.Table, updates string) *tables.Table {
	t.Helper()
	result, err := tryApply(base, `{"requirements":[],"updates":[`+updates+`]}`)
	if err != nil {
		t.Fatal(err)
	}
	if !result.Changed {
		t.Fatalf("%s changed nothing", updates)
	}
	mustParse(t, result.Table)
	return result.Table
}

func tryApply(base *tables.Table, body string) (*tables.Result, error) {
	commit, err := tables.ParseCommit([]byte(body))
	if err != nil {
		return nil, err
	}
	return commit.Apply(context.Background(), base, at(start+1000), metadatatest.UUIDs())
}

// checkUnchanged checks that updates change nothing.
func checkUnchanged(t testing.TB, base *tables.Table, updates string) {
	t.Helper()
	result, err := tryApply(base, `{"updates":[`+updates+`]}`)
	if err != nil {
		t.Fatal(err)
	}
	if result.Changed || result.Table != base {
		t.Errorf("%s changed the table to %s", updates, result.Table.Metadata)
	}
}

// checkRejected checks that updates fail with an error of the given kind.
func checkRejected(t testing.TB, base *tables.Table, updates string, kind fault.Kind, text string) {
	t.Helper()
	_, err := tryApply(base, `{"updates":[`+updates+`]}`)
	metadatatest.CheckError(t, err, kind, text)
}

// snapshot returns an add-snapshot update for format versions 1 and 2. The parent 0 means no parent.
func snapshot(id, parent, sequence, at int64) string {
	return fmt.Sprintf(`{"action":"add-snapshot","snapshot":%s}`, snapshotText(id, parent, sequence, at, ""))
}

// snapshotV3 returns an add-snapshot update for format version 3.
func snapshotV3(id, parent, sequence, at, first, added int64) string {
	more := fmt.Sprintf(`,"first-row-id":%d,"added-rows":%d`, first, added)
	return fmt.Sprintf(`{"action":"add-snapshot","snapshot":%s}`, snapshotText(id, parent, sequence, at, more))
}

func snapshotText(id, parent, sequence, at int64, more string) string {
	if parent != 0 {
		more += fmt.Sprintf(`,"parent-snapshot-id":%d`, parent)
	}
	if sequence != 0 {
		more += fmt.Sprintf(`,"sequence-number":%d`, sequence)
	}
	return fmt.Sprintf(`{"snapshot-id":%d,"timestamp-ms":%d,"manifest-list":"%s/metadata/snap-%d.avro",`+
		`"summary":{"operation":"append"},"schema-id":0%s}`, id, at, location, id, more)
}

func setRef(name string, id int64, more string) string {
	return fmt.Sprintf(`{"action":"set-snapshot-ref","ref-name":%q,"type":"branch","snapshot-id":%d%s}`, name, id, more)
}

func join(updates ...string) string { return strings.Join(updates, ",") }

// expect checks one field of a table's metadata.
func expect(t testing.TB, created *tables.Table, want string, path ...any) {
	t.Helper()
	metadatatest.CheckMember(t, created.Metadata, want, path...)
}
