package invariant

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Document is the metadata of a table or view, with the location of its file.
type Document struct {
	file string // "" for a staged table
	object
}

// Parse parses a response with "metadata" and "metadata-location" fields. It returns nil if the
// response has no metadata.
func Parse(response []byte) *Document {
	body := asObject(rest.DecodeJSON(response))
	if body.child("metadata") == nil {
		return nil
	}
	return &Document{body.text("metadata-location"), body.child("metadata")}
}

func (d *Document) isView() bool { return d.has("view-uuid") || d.has("versions") }

func (d *Document) format() int64 { return d.number("format-version") }

// currentSnapshot returns the current snapshot ID, or "" if there is none, which Java writes as -1.
func (d *Document) currentSnapshot() string {
	if id := d.text("current-snapshot-id"); id != "-1" {
		return id
	}
	return ""
}

// limit returns the value of a history-limit property, or 0 if it is unset or invalid.
func (d *Document) limit(property string) int {
	n, _ := strconv.Atoi(d.child("properties").text(property))
	return max(0, n)
}

// object is a JSON object from a possibly buggy server. Null fields are treated as missing, and
// fields of the wrong type as empty; the suite's OpenAPI schema check reports those.
type object map[string]any

func asObject(value any) object { return rest.AsObject(value) }

// asText returns a string or a number as text.
func asText(value any) string {
	if number, ok := value.(json.Number); ok {
		return number.String()
	}
	text, _ := value.(string)
	return text
}

func (o object) has(field string) bool { return o[field] != nil }

func (o object) child(field string) object { return asObject(o[field]) }

func (o object) text(field string) string { return asText(o[field]) }

func (o object) number(field string) int64 {
	n, _ := strconv.ParseInt(o.text(field), 10, 64)
	return n
}

func (o object) time() int64 { return o.number("timestamp-ms") }

func (o object) list(field string) (objects []object) {
	for _, value := range rest.AsList(o[field]) {
		objects = append(objects, asObject(value))
	}
	return objects
}

// without returns a copy of o without the given fields or any empty lists, for use with
// rest.JSONDifference.
func (o object) without(fields ...string) map[string]any {
	kept := map[string]any{}
	for name, value := range o {
		if list, isList := value.([]any); !slices.Contains(fields, name) && (!isList || len(list) > 0) {
			kept[name] = value
		}
	}
	return kept
}

func equal(a, b any) bool { return rest.JSONDifference("", a, b) == "" }

// collection is a list in the metadata whose items have IDs.
type collection struct {
	field, id, source string
	// add and remove are the actions of the updates that add and remove items.
	add, remove string
}

var (
	schemas   = collection{"schemas", "schema-id", schemaEvolution, "add-schema", "remove-schemas"}
	specs     = collection{"partition-specs", "spec-id", partitioning, "add-spec", "remove-partition-specs"}
	orders    = collection{"sort-orders", "order-id", sorting, "add-sort-order", ""}
	snapshots = collection{"snapshots", "snapshot-id", snapshotFields, "add-snapshot", "remove-snapshots"}
	keys      = collection{"encryption-keys", "key-id", tableFields, "add-encryption-key", "remove-encryption-key"}
	versions  = collection{"versions", "version-id", viewVersions, "add-view-version", ""}

	viewSchemas = collection{"schemas", "schema-id", viewMetadata, "add-schema", ""}

	statisticsFiles = []collection{
		{"statistics", "snapshot-id", statistics, "set-statistics", "remove-statistics"},
		{"partition-statistics", "snapshot-id", statistics, "set-partition-statistics", "remove-partition-statistics"},
	}
)

// find returns the item with the given ID, or nil.
func (d *Document) find(c collection, id string) object {
	for _, item := range rest.AsList(d.object[c.field]) {
		if asObject(item).text(c.id) == id {
			return asObject(item)
		}
	}
	return nil
}

func at(field string, index int) string { return fmt.Sprint(field, "/", index) }

// require reports each of the space-separated fields that is missing from o. path must be empty or
// end with a slash.
func (f *findings) require(level runner.Level, source, path string, o object, fields string) {
	for field := range strings.FieldsSeq(fields) {
		if !o.has(field) {
			f.addf(level, source, path+field, "is required, but was missing")
		}
	}
}

func (f *findings) checkUniqueIDs(level runner.Level, d *Document, c collection) {
	seen := map[string]bool{}
	for i, item := range d.list(c.field) {
		if id := item.text(c.id); seen[id] {
			f.addf(level, c.source, at(c.field, i), "had duplicate %s %q", c.id, id)
		}
		seen[item.text(c.id)] = true
	}
}

// checkExists reports an ID that doesn't refer to any item in the collection.
func (f *findings) checkExists(source, path, id string, d *Document, c collection) {
	if id != "" && d.find(c, id) == nil {
		f.addf(runner.Must, source, path, "was %s, but %s had no entry with that ID", id, c.field)
	}
}

// columnIDs returns the IDs in a schema or type at any depth, including those of list elements and
// map keys and values.
func columnIDs(dataType object) (ids []int64) {
	for _, field := range dataType.list("fields") {
		ids = append(append(ids, field.number("id")), columnIDs(field.child("type"))...)
	}
	for _, part := range []string{"element", "key", "value"} {
		if dataType.has(part + "-id") {
			ids = append(append(ids, dataType.number(part+"-id")), columnIDs(dataType.child(part))...)
		}
	}
	return ids
}

func (f *findings) checkUniqueColumns(d *Document) {
	for i, schema := range d.list(schemas.field) {
		ids := slices.Sorted(slices.Values(columnIDs(schema)))
		if len(slices.Compact(slices.Clone(ids))) < len(ids) {
			f.addf(runner.Must, nestedTypes, at(schemas.field, i), "had duplicate column IDs among %v", ids)
		}
	}
}

// checkEpochMillis reports a server timestamp that can't be in milliseconds since the epoch. It
// uses fixed bounds (the years 2001 and 2286) so that it needs no clock. A timestamp that matches
// one of the items is exempt, since the server may have copied it from the client.
func (f *findings) checkEpochMillis(source, path string, time int64, items []object) {
	if (time < 1e12 || time > 1e13) && !hasTime(items, time) {
		f.addf(runner.Must, source, path, "was %d, which is not a plausible timestamp in epoch milliseconds", time)
	}
}

func hasTime(items []object, time int64) bool {
	return slices.ContainsFunc(items, func(item object) bool { return item.time() == time })
}
