package manifests

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
)

// fieldRule says whether the table spec requires a field, and the fields nested in it.
type fieldRule struct {
	// since is the first format version that requires the field, or 0 if it is optional.
	since  int
	fields map[string]fieldRule
	items  *fieldRule
}

// The rules are keyed by name, because that is how iceberg-go finds these fields. Like Java, they
// let version 1 files omit snapshot IDs and the unused block size.
var (
	always      = fieldRule{since: 1}
	sinceV2     = fieldRule{since: 2}
	columnStats = fieldRule{items: &fieldRule{since: 1, fields: map[string]fieldRule{"key": always, "value": always}}}

	listRule = fieldRule{fields: map[string]fieldRule{
		"manifest_path": always, "manifest_length": always, "partition_spec_id": always,
		"content": sinceV2, "sequence_number": sinceV2, "min_sequence_number": sinceV2, "added_snapshot_id": sinceV2,
		"added_files_count": sinceV2, "existing_files_count": sinceV2, "deleted_files_count": sinceV2,
		"added_data_files_count": sinceV2, "existing_data_files_count": sinceV2, "deleted_data_files_count": sinceV2,
		"added_rows_count": sinceV2, "existing_rows_count": sinceV2, "deleted_rows_count": sinceV2,
		"partitions": {items: &fieldRule{since: 1, fields: map[string]fieldRule{"contains_null": always}}},
	}}
	entryRule = fieldRule{fields: map[string]fieldRule{
		"status": always,
		"data_file": {since: 1, fields: map[string]fieldRule{
			"content": sinceV2, "file_path": always, "file_format": always, "partition": always,
			"record_count": always, "file_size_in_bytes": always,
			"column_sizes": columnStats, "value_counts": columnStats, "null_value_counts": columnStats,
			"nan_value_counts": columnStats, "lower_bounds": columnStats, "upper_bounds": columnStats,
			"split_offsets": {items: &always}, "equality_ids": {items: &always},
		}},
	}}
)

// nullableFinder finds the required fields that a schema declares as nullable. Depending on the
// field, iceberg-go would reject the file, drop the values, or read null as zero.
type nullableFinder struct {
	version int
	found   []nullable
	err     error
}

// nullable is a union, at parent[key], that must be replaced with its non-null branch.
type nullable struct {
	parent object
	key    string
	branch any
}

// findNullable returns a schema's nullable required fields. formatVersion comes from the file's
// header, and may be empty.
func findNullable(root object, formatVersion string) ([]nullable, error) {
	version, _ := strconv.Atoi(formatVersion) // iceberg-go reports an invalid one
	f := nullableFinder{version: max(version, 1)}
	if isList(root) {
		if hasField(root, "content") || hasField(root, "sequence_number") {
			f.version = max(version, 2)
		}
		f.visitNested(root, "", listRule)
	} else if hasField(root, "data_file") {
		f.visitNested(root, "", entryRule)
	}
	return f.found, f.err
}

// visit checks the type at parent[key], which belongs to the named field.
func (f *nullableFinder) visit(parent object, key, field string, rule fieldRule) {
	branches, isUnion := parent[key].([]any)
	if !isUnion {
		branches = []any{parent[key]}
	}
	nonNull := slices.DeleteFunc(slices.Clone(branches), isNull)
	for _, branch := range nonNull {
		if nested, ok := branch.(object); ok {
			f.visitNested(nested, field, rule)
		}
	}
	switch {
	case rule.since == 0 || f.version < rule.since:
	case len(nonNull) == 0 && field == "partition": // a partition without fields
	case len(nonNull) == 1 && isUnion:
		f.found = append(f.found, nullable{parent, key, nonNull[0]})
	case len(nonNull) < len(branches):
		f.err = fmt.Errorf("required field %s must have exactly one type other than null", field)
	}
}

// visitNested checks an array's items or a record's fields.
func (f *nullableFinder) visitNested(node object, field string, rule fieldRule) {
	if rule.items != nil && node["type"] == "array" {
		f.visit(node, "items", field, *rule.items)
	}
	if field == "data_file" && hasField(node, "file_path") && !hasField(node, "record_count") {
		f.err = errors.New("required field record_count is missing") // every file would look empty
	}
	for inner := range fieldsOf(node) {
		name := nameOf(inner)
		if innerRule, ok := rule.fields[name]; ok {
			f.visit(inner, "type", name, innerRule)
		}
	}
}

func isNull(node any) bool {
	wrapped, _ := node.(object)
	return node == "null" || wrapped["type"] == "null"
}
