// Package metadatatest provides assertions and inputs, such as corrupted requests and large tables,
// for testing the metadata engine.
package metadatatest

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"pgregory.net/rapid"
)

// Mutate applies one to three random changes to a JSON document: replacing a value, removing or
// copying a field, or duplicating an element. Unlike random bytes, the result is valid JSON that
// resembles a real request.
func Mutate(t *rapid.T, text string) []byte {
	var body any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&body); err != nil {
		t.Fatal(err)
	}
	for range rapid.IntRange(1, 3).Draw(t, "changes") {
		body = mutateValue(t, body)
	}
	changed, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}
	return changed
}

// mutateValue makes one change at a random place.
func mutateValue(t *rapid.T, value any) any {
	switch value := value.(type) {
	case map[string]any:
		names := slices.Sorted(maps.Keys(value))
		if len(names) == 0 {
			break
		}
		name := rapid.SampledFrom(names).Draw(t, "name")
		switch rapid.IntRange(0, 9).Draw(t, "change") {
		case 0:
			delete(value, name)
		case 1:
			value[rapid.SampledFrom(append(names, "fields", "source-ids", "type", "element")).Draw(t, "copy")] = value[name]
		default:
			value[name] = mutateValue(t, value[name])
		}
		return value
	case []any:
		if len(value) == 0 {
			return append(value, unusualValue(t))
		}
		i := rapid.IntRange(0, len(value)-1).Draw(t, "index")
		if rapid.IntRange(0, 9).Draw(t, "change") == 0 {
			return append(value, value[i])
		}
		value[i] = mutateValue(t, value[i])
		return value
	}
	return unusualValue(t)
}

func unusualValue(t *rapid.T) any {
	return rapid.SampledFrom([]any{
		nil, true, "", "x", "main", "void", "bucket[99999999999]", "truncate[0]", "decimal(99,99)", "fixed[-1]", "fixed[99999999999999999999]",
		"geography", "geometry(", "struct", "list", "map", "timestamp_ns", "\u0000", "00000000-0000-0000-0000-000000000000",
		json.Number("0"), json.Number("-1"), json.Number("1"), json.Number("2"), json.Number("1000"), json.Number("2147483647"),
		json.Number("2147483648"), json.Number("-2147483648"), json.Number("9223372036854775807"), json.Number("-9223372036854775808"),
		json.Number("9223372036854775808"), json.Number("1.5"), json.Number("1e400"),
		[]any{},
		map[string]any{},
		[]any{nil},
		map[string]any{"type": "struct"},
		map[string]any{"type": "struct", "fields": []any{}},
		map[string]any{"type": "list", "element": "int", "element-id": json.Number("1"), "element-required": true},
	}).Draw(t, "value")
}
