package catalog

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

const maxValue = 200 // bytes of a JSON value in a finding

type jsonObject = map[string]any

// parse decodes a case's JSON text. It panics if the text is invalid.
func parse(text string) any {
	value := rest.DecodeJSON([]byte(text))
	if value == nil {
		panic("invalid JSON in a case: " + text) // server values are always inserted as valid JSON
	}
	return value
}

func encode(value any) string { return string(rest.EncodeJSON(value)) }

// show formats a JSON value for a finding.
func show(value any) string {
	if value == nil {
		return "missing"
	}
	return rest.Truncate(rest.MaskSettings(encode(value)), maxValue)
}

// bodyOf returns the JSON object in a response, or nil.
func bodyOf(got rest.Response) jsonObject { return rest.AsObject(rest.DecodeJSON(got.Body)) }

func asStrings(value any) []string {
	return rest.Map(rest.AsList(value), func(element any) string { return fmt.Sprint(element) })
}

// asInt returns the value of a JSON integer, or 0.
func asInt(value any) int64 {
	number, _ := value.(json.Number)
	n, _ := number.Int64()
	return n
}

// typeNormalizer makes equivalent spellings of a type equal by removing default parameters and the
// space in decimal(9, 2).
var typeNormalizer = strings.NewReplacer("(OGC:CRS84)", "", "(OGC:CRS84, spherical)", "", "(OGC:CRS84,spherical)", "", ", ", ",")

// pointerEscaper escapes a name for use as a JSON pointer token. Spaces are escaped too, so that
// the pointer stays a single word in a finding.
var pointerEscaper = strings.NewReplacer("/", "~1", " ", "%20")

// Pattern elements that can't be expressed in JSON text.
type (
	// exactList matches a list with exactly these elements, in order. A missing list counts as
	// empty.
	exactList []any
	// exactSet is like exactList, but in any order.
	exactSet []any
	// ifPresent matches either the value or a missing field.
	ifPresent struct{ value any }
)

// MarshalJSON shows the value in findings.
func (p ifPresent) MarshalJSON() ([]byte, error) { return json.Marshal(p.value) }

// mismatch is the first place at which a JSON value differs from a pattern.
type mismatch struct {
	pointer   string
	found     string // completes a sentence that begins with the pointer
	wanted    string
	isMissing bool
}

func (m *mismatch) String() string {
	return fmt.Sprintf("%s %s; expected %s", m.pointer, m.found, m.wanted)
}

func wrongValue(pointer string, want, value any) *mismatch {
	m := &mismatch{pointer: pointer, found: "was " + show(value), wanted: show(want), isMissing: value == nil}
	if want == nil {
		m.wanted = "no value"
	}
	return m
}

// findMismatch returns the first part of a pattern that a JSON value lacks, or nil. The value may
// have additional fields and elements, in any order. In the pattern, null means that the field is
// absent or null.
func findMismatch(pointer string, pattern, value any) *mismatch {
	switch want := pattern.(type) {
	case jsonObject:
		for _, name := range slices.Sorted(maps.Keys(want)) {
			if d := findMismatch(pointer+"/"+pointerEscaper.Replace(name), want[name], rest.AsObject(value)[name]); d != nil {
				if value == nil && pointer != "" {
					return wrongValue(pointer, want, nil)
				}
				return d
			}
		}
	case ifPresent:
		if value != nil {
			return findMismatch(pointer, want.value, value)
		}
	case exactSet:
		if len(want) != len(rest.AsList(value)) {
			return &mismatch{pointer: pointer, found: fmt.Sprint("had length ", len(rest.AsList(value))), wanted: show(append([]any{}, want...))}
		}
		return findMismatch(pointer, []any(want), value)
	case exactList:
		if len(want) != len(rest.AsList(value)) {
			return wrongValue(pointer, want, value)
		}
		for i, element := range want {
			if d := findMismatch(fmt.Sprint(pointer, "/", i), element, rest.AsList(value)[i]); d != nil {
				return d
			}
		}
	case []any:
		for _, element := range want {
			if !slices.ContainsFunc(rest.AsList(value), func(v any) bool { return findMismatch("", element, v) == nil }) {
				if i := slices.IndexFunc(rest.AsList(value), func(v any) bool { return isSameItem(rest.AsObject(element), rest.AsObject(v)) }); i >= 0 {
					return findMismatch(fmt.Sprint(pointer, "/", i), element, rest.AsList(value)[i])
				}
				return &mismatch{pointer: pointer, found: "was " + show(value), wanted: "an element with " + show(element)}
			}
		}
	default:
		if typeNormalizer.Replace(encode(value)) != typeNormalizer.Replace(encode(want)) {
			return wrongValue(pointer, want, value)
		}
	}
	return nil
}

// isSameItem reports whether a pattern refers to a list element by ID or name.
func isSameItem(pattern, element jsonObject) bool {
	identifiers := []string{"snapshot-id", "name", "spec-id", "order-id"}
	return slices.ContainsFunc(identifiers, func(name string) bool { return pattern[name] != nil && encode(pattern[name]) == encode(element[name]) })
}
