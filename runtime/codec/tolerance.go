package codec

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// Iceberg clients are tested against Apache's library, which accepts more than the spec does. This
// file implements all of those differences. They apply at run time, so they cover every copy of the
// spec, and they change no Go types.

// optionalProperties lists, by shape, the properties that the spec requires but Apache's library
// doesn't. The function gets the zero value for a missing one.
var optionalProperties = map[string][]string{
	"CommitTableRequest": {"requirements", "updates"}, // some ClickHouse versions omit requirements on the first insert
	"CommitViewRequest":  {"updates"},
	"CreateViewRequest":  {"properties"}, // Java omits them if empty
	"ViewVersion":        {"summary", "timestamp-ms"},
	"Snapshot":           {"summary"}, // optional in format version 1

	"/components/schemas/Snapshot/properties/summary": {"operation"},
}

// removalsShape is the shape of updateProperties' removals. iceberg-go sends its caller's list as
// is, including duplicates.
const removalsShape = "/components/schemas/UpdateNamespacePropertiesRequest/properties/removals"

// oldNames maps update actions to the properties that early Java versions send under a different
// name.
var oldNames = map[string]struct{ old, current string }{
	"set-properties":    {"updated", "updates"},
	"remove-properties": {"removed", "removals"},
}

// tolerant returns the relaxed shapes used for Iceberg operations.
func (s Shapes) tolerant() Shapes {
	changed := maps.Clone(s)
	for name, shape := range s {
		schema, _, _ := strings.Cut(name, " in ") // the rest says where the spec uses the schema
		shape.Required = slices.DeleteFunc(slices.Clone(shape.Required), func(property string) bool {
			return slices.Contains(optionalProperties[schema], property)
		})
		if schema == removalsShape {
			shape.Limits = slices.DeleteFunc(slices.Clone(shape.Limits), func(l Limit) bool { return l.Keyword == "uniqueItems" })
		}
		if id, ok := shape.Members["snapshot-id"]; ok && schema == "AssertRefSnapshotId" && !s[id].Types.allows(JSONNull) {
			changed["null or "+id] = Shape{NullOr: id} // older specs allow null only in their prose
			shape.Members = maps.Clone(shape.Members)
			shape.Members["snapshot-id"] = "null or " + id
		}
		changed[name] = shape
	}
	return changed
}

// decodeCommit is decode for a commit or transaction. Only a body that deviates from the spec is
// read twice.
func (v *validator) decodeCommit(text []byte, shape *linkedShape, dest reflect.Value) *shapeError {
	problem := v.decode(text, shape, dest)
	if problem == nil {
		return nil
	}
	normal := normalizeCommit(text, shape)
	if normal == nil {
		return problem
	}
	dest.SetZero()
	return v.decode(normal, shape, dest)
}

// object is a JSON object with undecoded values.
type object map[string]json.RawMessage

// text returns a string property, or "" if it has another type.
func (o object) text(name string) (text string) {
	_ = json.Unmarshal(o[name], &text)
	return text
}

// normalizeCommit rewrites a commit or transaction to conform to the spec, or returns nil if there
// is nothing to change. It handles the deviations for which a zero value would make a function skip
// a requirement or update.
func normalizeCommit(text []byte, shape *linkedShape) []byte {
	return rewrite(text, func(commit object) {
		commit.normalizeList("table-changes", shape, normalizeCommit)
		commit.normalizeList("requirements", shape, normalizeStep)
		commit.normalizeList("updates", shape, normalizeStep)
	})
}

// normalizeList applies normalize to each element of the named list, if the object's shape declares
// it.
func (o object) normalizeList(name string, shape *linkedShape, normalize func([]byte, *linkedShape) []byte) {
	i := shape.notNull().propertyIndex([]byte(name))
	var elements []json.RawMessage
	if i < 0 || Unmarshal(o[name], &elements) != nil {
		return
	}
	elementShape := shape.notNull().properties[i].shape.notNull().items
	isChanged := false
	for j, element := range elements {
		if normal := normalize(element, elementShape); normal != nil {
			elements[j] = normal
			isChanged = true
		}
	}
	if isChanged {
		o[name] = encodeJSON(elements)
	}
}

// normalizeStep is like normalizeCommit for a requirement or an update.
func normalizeStep(text []byte, shape *linkedShape) []byte {
	union := shape.notNull()
	return rewrite(text, func(step object) {
		kind := strings.ToLower(step.text(union.tag))
		if union.tagged[kind] == nil {
			return
		}
		step[union.tag] = encodeJSON(kind)

		// ClickHouse omits the snapshot ID for an empty table.
		if kind == "assert-ref-snapshot-id" && step["snapshot-id"] == nil {
			step["snapshot-id"] = json.RawMessage("null")
		}
		if refType := step.text("type"); kind == "set-snapshot-ref" && refType != "" {
			step["type"] = encodeJSON(strings.ToLower(refType))
		}
		if names, ok := oldNames[kind]; ok && step[names.current] == nil && step[names.old] != nil {
			step[names.current] = step[names.old]
			delete(step, names.old)
		}
	})
}

// rewrite applies change to a JSON object and returns the result, or nil if text is not an object
// or nothing changed.
func rewrite(text []byte, change func(object)) []byte {
	original, err := propertiesOf(text)
	if err != nil {
		return nil
	}
	changed := maps.Clone(original)
	change(changed)
	if maps.EqualFunc(original, changed, func(a, b json.RawMessage) bool { return bytes.Equal(a, b) }) {
		return nil
	}
	return encodeJSON(object(changed))
}

func encodeJSON[T string | object | []json.RawMessage](value T) json.RawMessage {
	text, _ := jsoncodec.Marshal(value) // the raw parts come from valid JSON
	return text
}
