package commitcheck

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/jsonread"
)

// Object is a table, a view or a namespace, as a load returns it. Requests such as drops and renames
// leave no history, so their rules compare the object before and after an attempt.
type Object struct {
	// Location and Metadata are the JSON of "metadata-location" and "metadata" of a table or view.
	Location, Metadata []byte
	// Properties are those of a namespace.
	Properties map[string]string
}

// Footprint describes the part of an object that a request replaces or removes. If it is the same after
// a failed attempt, a second run replaces no other state than the first would have. It is empty for
// invalid metadata. It may contain secrets. operation and body are as for [MayRunAgain].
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

// uuidOf returns the UUID of a table or view in lower case. It is empty for invalid metadata.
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

// HasProperties reports whether a namespace has the result of the body of an updateProperties request.
func (o Object) HasProperties(body []byte) bool {
	request := iceberg.ParsePropertyChanges(body)
	updated := maps.Collect(maps.All(o.Properties))
	maps.Copy(updated, request.Updates)
	for _, name := range request.Removals {
		delete(updated, name)
	}
	return maps.Equal(updated, o.Properties)
}
