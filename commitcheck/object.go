package commitcheck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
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
		request, touched := iceberg.ParsePropertyChanges(body), maps.Clone(o.Properties)
		maps.DeleteFunc(touched, func(name, _ string) bool {
			_, isUpdated := request.Updates[name]
			return !isUpdated && !slices.Contains(request.Removals, name)
		})
		return fmt.Sprintf("%q", touched)
	}
	var m struct {
		TableUUID string `json:"table-uuid"`
		ViewUUID  string `json:"view-uuid"`
		Updated   *int64 `json:"last-updated-ms"`
	}
	if json.Unmarshal(o.Metadata, &m) != nil || m.ViewUUID == "" && (m.TableUUID == "" || m.Updated == nil) {
		return ""
	}
	uuid := strings.ToLower(cmp.Or(m.TableUUID, m.ViewUUID))
	if rule.Effect == iceberg.Drop || rule.Effect == iceberg.Rename {
		return uuid
	}
	return uuid + " " + string(o.Location)
}

// HasProperties reports whether a namespace has the result of the body of an updateProperties request.
func (o Object) HasProperties(body []byte) bool {
	request, updated := iceberg.ParsePropertyChanges(body), maps.Collect(maps.All(o.Properties))
	maps.Copy(updated, request.Updates)
	for _, name := range request.Removals {
		delete(updated, name)
	}
	return maps.Equal(updated, o.Properties)
}
