package commitcheck

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// Object is a table, view or namespace as returned by a load. Requests such as drops and renames
// leave no history, so they are checked by comparing the object before and after an attempt.
type Object struct {
	// Location and Metadata are the raw JSON of a table's or view's "metadata-location" and
	// "metadata" fields.
	Location, Metadata []byte
	// Properties holds a namespace's properties.
	Properties map[string]string
}

// Footprint summarizes the part of the object that a request replaces or removes. If it is
// unchanged after a failed attempt, a retry overwrites only what the first attempt would have. The
// result is empty for invalid metadata, and may contain secrets. operation and body are as for
// [MayRunAgain].
func (o Object) Footprint(operation string, body []byte) string {
	rule := iceberg.ByID(operation).Rule
	switch {
	case rule.Effect == iceberg.Drop && rule.Kind == iceberg.Namespace:
		return fmt.Sprintf("%q", o.Properties)
	case rule.Effect == iceberg.SetProperties:
		request := iceberg.ParsePropertyChanges(body)
		touched := maps.Clone(o.Properties)
		maps.DeleteFunc(touched, func(name, _ string) bool {
			_, isUpdated := request.Updates[name]
			return !isUpdated && !slices.Contains(request.Removals, name)
		})
		return fmt.Sprintf("%q", touched)
	}
	uuid := uuidOf(o.Metadata)
	if uuid == "" {
		return ""
	}
	if rule.Effect == iceberg.Drop || rule.Effect == iceberg.Rename {
		return uuid
	}
	return uuid + " " + string(o.Location)
}

// uuidOf returns the lowercase UUID of a table or view, or "" if the metadata is invalid.
func uuidOf(metadata []byte) string {
	var tableUUID, viewUUID string
	var updated *int64
	d := jsonread.NewDecoder(metadata)
	for name := range d.Members() {
		switch {
		case jsonread.IsField(name, "table-uuid"):
			d.String(&tableUUID)
		case jsonread.IsField(name, "view-uuid"):
			d.String(&viewUUID)
		case jsonread.IsField(name, "last-updated-ms"):
			updated = d.OptionalInt64()
		}
	}
	isComplete := viewUUID != "" || updated != nil
	if d.Finish() != nil || !isComplete {
		return ""
	}
	return strings.ToLower(cmp.Or(tableUUID, viewUUID))
}

// HasProperties reports whether a namespace already reflects the updateProperties request in body.
func (o Object) HasProperties(body []byte) bool {
	request := iceberg.ParsePropertyChanges(body)
	updated := maps.Collect(maps.All(o.Properties))
	maps.Copy(updated, request.Updates)
	for _, name := range request.Removals {
		delete(updated, name)
	}
	return maps.Equal(updated, o.Properties)
}
