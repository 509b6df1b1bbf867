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

// Iceberg's clients are tested against Apache's library, which accepts more than Iceberg's spec. This file has all
// these differences. They apply at run time, so they hold for each copy of the spec and for the generated code of
// earlier releases, and they change no Go type.

// optionalProperties has the members that only the spec requires, by their shapes. A function gets the zero value.
var optionalProperties = map[string][]string{
	"CommitTableRequest": {"requirements", "updates"}, // some versions of ClickHouse send no requirements with the first rows
	"CommitViewRequest":  {"updates"},
	"CreateViewRequest":  {"properties"}, // Java omits them if they are empty
	"ViewVersion":        {"summary", "timestamp-ms"},
	"Snapshot":           {"summary"}, // it is optional in format 1

	"/components/schemas/Snapshot/properties/summary": {"operation"},
}

// removalsShape is the shape of the removals of updateProperties. iceberg-go sends its caller's list, also with a repeated name.
const removalsShape = "/components/schemas/UpdateNamespacePropertiesRequest/properties/removals"

// oldNames has the members that early versions of Java send under another name, by their actions.
var oldNames = map[string]struct{ old, current string }{
	"set-properties":    {"updated", "updates"},
	"remove-properties": {"removed", "removals"},
}

// tolerant returns the shapes for the operations of Iceberg's spec.
func (s Shapes) tolerant() Shapes {
	changed := maps.Clone(s)
	for name, shape := range s {
		schema, _, _ := strings.Cut(name, " in ") // the rest names the place where the spec uses the schema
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

// decodeCommit is decode for a commit or a transaction. Only a body that differs from the spec is read twice.
func decodeCommit(text []byte, shape *linkedShape, dest reflect.Value) *shapeError {
	problem := decode(text, shape, dest)
	if problem == nil {
		return nil
	}
	normal := normalizeCommit(text, shape)
	if normal == nil {
		return problem
	}
	dest.SetZero()
	return decode(normal, shape, dest)
}

// object is a JSON object whose members are not decoded.
type object map[string]json.RawMessage

// text returns the string in a member. It is empty for a value of another type.
func (o object) text(name string) (text string) {
	_ = json.Unmarshal(o[name], &text)
	return text
}

// normalizeCommit returns a commit or a transaction in the form of the spec, or nil if it has nothing to change. It is for the
// differences at which a zero value would make a function skip a requirement or an update.
func normalizeCommit(text []byte, shape *linkedShape) []byte {
	return rewrite(text, func(commit object) {
		commit.normalizeList("table-changes", shape, normalizeCommit)
		commit.normalizeList("requirements", shape, normalizeStep)
		commit.normalizeList("updates", shape, normalizeStep)
	})
}

// normalizeList calls normalize for the elements of a list, if the shape of the object declares that list.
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

		if kind == "assert-ref-snapshot-id" && step["snapshot-id"] == nil { // ClickHouse omits it for an empty table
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

// rewrite returns the text of an object after a change, or nil if the text is no object or has stayed the same.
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
