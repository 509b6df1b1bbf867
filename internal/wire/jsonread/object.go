package jsonread

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
)

// SplitObject returns the raw JSON of each field of an object, or nil if r's input is not a JSON
// object. The values alias the input.
func SplitObject[Text ~[]byte](r Reader) map[string]Text {
	if r.Peek() != '{' {
		return nil
	}
	fields := map[string]Text{}
	for more := r.Open('}'); more; more = r.More('}') {
		name := string(r.Name())
		fields[name] = r.Value()
	}
	if !r.Done() {
		return nil
	}
	return fields
}

// JoinObject is the inverse of [SplitObject]. It sorts the fields by name and doesn't validate
// their values.
func JoinObject[Text ~[]byte](fields map[string]Text) []byte {
	parts := [][]byte{[]byte("{")}
	for i, name := range slices.Sorted(maps.Keys(fields)) {
		if i > 0 {
			parts = append(parts, []byte(","))
		}
		quoted, _ := json.Marshal(name) // cannot fail on a string
		parts = append(parts, quoted, []byte(":"), fields[name])
	}
	return bytes.Join(append(parts, []byte("}")), nil)
}
