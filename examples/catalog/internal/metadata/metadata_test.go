package metadata

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// The conformance suite in server_test.go tests each requirement and update. These tests cover the
// rules without which clients could not read a table.

const orders = `{
	"schema": {"type": "struct", "identifier-field-ids": [30], "fields": [
		{"id": 10, "name": "tags", "required": false, "type": {"type": "list", "element-id": 20, "element": "string", "element-required": false}},
		{"id": 30, "name": "id", "required": true, "type": "long"}]},
	"partition-spec": {"fields": [{"source-id": 30, "name": "bucket", "transform": "bucket[4]"}]}}`

func commitUpdates(current []byte, updates ...string) ([]byte, error) {
	return Commit([]byte(`{"updates": [`+strings.Join(updates, ",")+`]}`), current, "previous.json", "")
}

// newOrders returns the table orders after a commit for each element of commits.
func newOrders(t *testing.T, commits ...string) (text []byte, parsed table) {
	t.Helper()
	text, err := New([]byte(orders), "file:///orders")
	for i := 0; err == nil && i < len(commits); i++ {
		text, err = commitUpdates(text, commits[i])
	}
	if err != nil || json.Unmarshal(text, &parsed) != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return text, parsed
}

func appendSnapshot(id int, timestamp int64) string {
	return fmt.Sprintf(`{"action": "add-snapshot", "snapshot": {"snapshot-id": %d, "sequence-number": %[1]d, "timestamp-ms": %d, "manifest-list": "m"}},
		{"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": %[1]d}`, id, timestamp)
}

func TestNewAssignsIDs(t *testing.T) {
	text, got := newOrders(t)
	if s := got.Schemas[0]; s.Fields[1].ID != 2 || *s.Fields[0].Type.ElementID != 3 || s.IdentifierIDs[0] != 2 ||
		got.LastColumnID != 3 || got.Specs[0].Fields[0] != (partitionField{1000, "bucket", 2, "bucket[4]"}) {
		t.Errorf("%s", text)
	}
}

func TestInvalidTable(t *testing.T) {
	for _, test := range []struct{ old, new, want string }{
		{`"long"`, `"text"`, "unknown type"},
		{`"long"`, `"decimal(39,0)"`, "unknown type"},
		{`"long"`, `"list"`, "lacks a required member"},
		{`"long"`, `"long", "write-default": "a"`, "default is not"},
		{`"long"`, `"double"`, "Identifier field"},
		{`"string"`, `"variant"`, "until v3"},
		{`"tags"`, `"id"`, "Duplicate column name"},
		{`20`, `10`, "duplicate ID"},
		{`"source-id": 30`, `"source-id": 20`, "cannot be the source"},
		{`"source-id": 30`, `"source-id": 2`, "no column"},
		{`"bucket[4]"`, `"day"`, "cannot be the source"},
		{`"bucket[4]"`, `"bucket[0]"`, "Unknown transform"},
	} {
		_, err := New([]byte(strings.Replace(orders, test.old, test.new, 1)), "")
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "400") || !strings.Contains(got, test.want) {
			t.Errorf("%s: %v, want %q", test.new, err, test.want)
		}
	}
}

func TestInvalidUpdate(t *testing.T) {
	text, _ := newOrders(t, appendSnapshot(1, 0))
	for _, updates := range []string{
		`{"action": "remove-schemas", "schema-ids": [0]}`,
		`{"action": "set-default-spec", "spec-id": -1}`,
		`{"action": "add-schema", "schema": {"type": "struct", "fields": []}}, {"action": "set-current-schema", "schema-id": -1}`,
		`{"action": "set-snapshot-ref", "ref-name": "main", "type": "tag", "snapshot-id": 1}`,
		`{"action": "set-snapshot-ref", "ref-name": "b", "type": "branch", "snapshot-id": 1, "min-snapshots-to-keep": 0}`,
		`{"action": "upgrade-format-version", "format-version": 3}, ` + appendSnapshot(2, 0),
	} {
		if _, err := commitUpdates(text, updates); !strings.HasPrefix(fmt.Sprint(err), "400") {
			t.Errorf("%s: %v", updates, err)
		}
	}
}

func TestSnapshotLog(t *testing.T) {
	const future = 1 << 50
	_, got := newOrders(t, appendSnapshot(1, 100), appendSnapshot(2, 200), appendSnapshot(3, 300)+","+appendSnapshot(4, 50),
		appendSnapshot(5, future), `{"action": "remove-snapshots", "snapshot-ids": [2]}`)
	if log := got.SnapshotLog; len(log) != 2 || !slices.Contains(log, snapshotLogEntry{4, 200}) || log[1].Timestamp > got.LastUpdated {
		t.Errorf("the log must be in order, without a gap, and in the past: %v", log)
	}
}

func TestCommitWithoutChange(t *testing.T) {
	before, _ := newOrders(t, appendSnapshot(1, 0))
	if after, err := commitUpdates(before, `{"action": "remove-properties", "removals": ["a"]}`); err != nil || !bytes.Equal(after, before) {
		t.Errorf("%v\n%s", err, after)
	}
}
