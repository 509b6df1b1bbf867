package variant

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// value is a value to send. Its label appears in findings and baselines, so it must not contain
// digits.
type value struct {
	label string
	json  any
}

const (
	// firstInexactInteger is the smallest positive integer that a float64 can't represent.
	firstInexactInteger = 1<<53 + 1
	// unicodeText contains two-, three- and four-byte UTF-8 characters.
	unicodeText     = "grün 雪 🧊"
	punctuationText = `Conform.a-b/c d'e%"`
)

func number(n int64) json.Number { return json.Number(strconv.FormatInt(n, 10)) }

// boundaries returns all values of an enum, or the boundary values of any other type.
func (s *Spec) boundaries(of schema, isOptional bool) (values []value) {
	if of.keywords["const"] != nil {
		return nil
	}
	if enum := rest.AsList(of.keywords["enum"]); enum != nil {
		for _, element := range enum {
			values = append(values, value{fmt.Sprint(element), element})
		}
		return values
	}
	switch of.keywords["type"] {
	case "boolean":
		return []value{{"false", false}, {"true", true}}
	case "integer":
		return integerBoundaries(of)
	case "string":
		return stringBoundaries(of, isOptional)
	case "array":
		return []value{{"empty", []any{}}}
	case "object":
		if of.keywords["additionalProperties"] != nil && len(of.required) == 0 {
			return []value{{"empty", object{}}}
		}
	}
	return nil
}

// integerBoundaries leaves out negative numbers, because nearly all of the spec's integers are IDs,
// counts or sizes.
func integerBoundaries(of schema) []value {
	lowest, highest := value{"zero", number(0)}, value{"max", number(math.MaxInt32)}
	if of.keywords["format"] == "int64" {
		highest.json = number(math.MaxInt64)
	}
	if n, ok := of.keywords["minimum"].(int); ok {
		lowest = value{"min", number(int64(n))}
	}
	if n, ok := of.keywords["maximum"].(int); ok {
		highest.json = number(int64(n))
	} else if of.keywords["format"] == "int64" {
		return []value{highest, {"large", number(firstInexactInteger)}, lowest}
	}
	return []value{highest, lowest}
}

// stringBoundaries leaves out the empty string for required fields, because those are names, keys
// and paths.
func stringBoundaries(of schema, isOptional bool) []value {
	switch {
	case of.keywords["format"] == "byte":
		return []value{{"padded", "+/8A/w=="}}
	case of.keywords["format"] != nil, of.keywords["pattern"] != nil:
		return nil
	}
	values := []value{{"unknown", "conform_unknown"}, {"unicode", unicodeText}, {"punctuation", punctuationText}}
	if isOptional {
		values = append(values, value{"empty", ""})
	}
	return values
}

// selections returns the lists to send for an array of enum values: each value alone, and all of
// them together, except those whose labels are in mayReject.
func selections(items schema, mayReject string) (values []value) {
	var all []any
	for _, element := range rest.AsList(items.keywords["enum"]) {
		label := fmt.Sprint(element)
		values = append(values, value{label, []any{element}})
		if !hasLabel(mayReject, label) {
			all = append(all, element)
		}
	}
	if len(all) > 1 {
		values = append(values, value{"all", all})
	}
	return values
}

// entry is an extra entry to add to a string map.
type entry struct{ label, key, text string }

// entries use keys that start with "conform.", because servers reserve some other keys.
var entries = []entry{
	{"unicode-entry", "conform." + unicodeText, unicodeText},
	{"empty-entry", "conform.empty", ""},
	{"escaped-entry", "conform.Mixed/Case key", " \"a\"\\\n\t'%_ "},
	{"number-entry", "conform.number", "007"},
	{"null-entry", "conform.null", "null"},
	{"long-entry", "conform.text", strings.Repeat("x", 256)},
}
