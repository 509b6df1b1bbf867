package codec

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/internal/wire/pattern"
)

// Limit is a JSON Schema keyword that constrains values, such as maxLength. It ignores types that
// the keyword doesn't apply to.
type Limit struct {
	Keyword string
	// Value is a JSON array for enum, a regular expression for pattern, and a name for format. It
	// is empty for uniqueItems, and a number for all other keywords.
	Value string
}

// limitedValue is a value that has been read.
type limitedValue struct {
	jsonType JSONType
	json     []byte
	text     []byte // the decoded text of a string
	size     int    // the number of elements or properties
}

// limitCheck describes what is wrong with a value, or returns "". The message never quotes the
// value, because it may be a secret and the guard stores the response.
type limitCheck func(limitedValue) string

// maxSize is a limit that applies during decoding, because a long list of empty objects takes a
// hundred times its size in memory.
type maxSize struct {
	size    int
	problem string
}

func (m *maxSize) isReached(size int, level strictness) bool {
	return m != nil && size == m.size && level == allLimits
}

func (s *linkedShape) addLimit(limit Limit) {
	if limit.Keyword == "pattern" {
		compiled, err := pattern.Compile(limit.Value)
		if err != nil {
			panic(fmt.Errorf("codec: %w", err))
		}
		s.patterns = append(s.patterns, compiled)
		s.isCostly = s.isCostly || compiled.IsCostly()
		return
	}
	check := limit.compile()
	s.limits = append(s.limits, check)
	lower := func(current *maxSize, jsonType JSONType) *maxSize {
		size, err := strconv.Atoi(limit.Value)
		if err != nil || current != nil && current.size < size {
			return current
		}
		return &maxSize{size, check(limitedValue{jsonType: jsonType, size: math.MaxInt})}
	}
	switch limit.Keyword {
	case "enum":
		s.enums = append(s.enums, check)
		s.rereads = true
	case "uniqueItems":
		s.rereads = true
	case "maxItems":
		s.maxItems = lower(s.maxItems, JSONArray)
	case "maxProperties":
		s.maxProperties = lower(s.maxProperties, JSONObject)
	}
}

func (l Limit) compile() limitCheck {
	switch l.Keyword {
	case "enum":
		return enumCheck(l.Value)
	case "format":
		return formatCheck(l.Value)
	case "uniqueItems":
		return newCheck(JSONArray, "must not contain duplicate elements", hasUniqueElements)
	case "minLength", "maxLength":
		return l.sizeCheck(JSONString, "character")
	case "minItems", "maxItems":
		return l.sizeCheck(JSONArray, "element")
	case "minProperties", "maxProperties":
		return l.sizeCheck(JSONObject, "member")
	case "minimum":
		return l.rangeCheck("at least", 0, 1)
	case "maximum":
		return l.rangeCheck("at most", 0, -1)
	case "exclusiveMinimum":
		return l.rangeCheck("greater than", 1)
	case "exclusiveMaximum":
		return l.rangeCheck("less than", -1)
	case "multipleOf":
		divisor := l.number()
		return newCheck(JSONNumber, "must be a multiple of "+l.Value, func(v limitedValue) bool {
			number, ok := exactNumber(v.json)
			return ok && number.Quo(number, divisor).IsInt()
		})
	}
	panic(fmt.Sprintf("codec: unknown limit %q", l.Keyword))
}

// checkPatterns matches a string against the patterns of s.
func (d *decoder) checkPatterns(s *linkedShape, text []byte) *shapeError {
	for _, p := range s.patterns {
		matches, limit := p.Match(text, &d.patterns)
		if limit != "" {
			return &shapeError{problem: "is too large to validate: " + limit, isTooLarge: true}
		}
		if !matches {
			return &shapeError{problem: "must match the pattern " + p.Source}
		}
	}
	return nil
}

// newCheck returns a check that applies to values of the given types.
func newCheck(types JSONType, problem string, isValid func(limitedValue) bool) limitCheck {
	return func(v limitedValue) string {
		if !types.allows(v.jsonType) || isValid(v) {
			return ""
		}
		return problem
	}
}

func (l Limit) number() *big.Rat {
	number, ok := new(big.Rat).SetString(l.Value)
	if !ok {
		panic(fmt.Sprintf("codec: limit %s has non-numeric value %q", l.Keyword, l.Value))
	}
	return number
}

func (l Limit) sizeCheck(jsonType JSONType, unit string) limitCheck {
	bound, _ := l.number().Float64()
	relation := "at most"
	violation := 1
	if strings.HasPrefix(l.Keyword, "min") {
		relation = "at least"
		violation = -1
	}
	if bound != 1 {
		unit += "s"
	}
	return newCheck(jsonType, fmt.Sprintf("must have %s %s %s", relation, l.Value, unit), func(v limitedValue) bool {
		if jsonType == JSONString {
			v.size = utf8.RuneCount(v.text)
		}
		return cmp.Compare(float64(v.size), bound) != violation
	})
}

// rangeCheck compares numbers with the limit. allowed lists the valid cmp.Compare results.
func (l Limit) rangeCheck(relation string, allowed ...int) limitCheck {
	bound := l.number()
	roundedBound, _ := bound.Float64()
	return newCheck(JSONNumber, "must be "+relation+" "+l.Value, func(v limitedValue) bool {
		small, isSmall := smallInteger(v.json)
		rounded := float64(small)
		if !isSmall {
			rounded, _ = strconv.ParseFloat(string(v.json), 64) // overflows to infinity
		}
		if rounded != roundedBound || string(v.json) == l.Value {
			return slices.Contains(allowed, cmp.Compare(rounded, roundedBound))
		}
		number, ok := exactNumber(v.json)
		return ok && slices.Contains(allowed, number.Cmp(bound))
	})
}

// exactNumber parses a number without rounding, unless it is too long.
func exactNumber(text []byte) (*big.Rat, bool) {
	if !jsonread.IsShortNumber(text) {
		return nil, false
	}
	return new(big.Rat).SetString(string(text))
}

func enumCheck(array string) limitCheck {
	var listed []string
	spellings := map[string]bool{}
	forms := map[string]bool{}
	visitElements([]byte(array), func(element, form []byte) {
		listed = append(listed, string(element))
		spellings[string(element)] = true
		forms[string(form)] = true
	})
	const maxListed = 20
	if len(listed) > maxListed {
		listed = append(listed[:maxListed], "...")
	}
	problem := "must be one of " + strings.Join(listed, ", ")
	switch len(listed) {
	case 0:
		problem = "is not allowed"
	case 1:
		problem = "must be " + listed[0]
	}
	texts := map[string]bool{}
	for _, text := range enumStrings(array) {
		texts[text] = true
	}
	return newCheck(0, problem, func(v limitedValue) bool {
		// Mismatches must be fast too, because a union tries its variants in turn, for example for
		// every column's type.
		if v.jsonType == JSONString {
			return texts[string(v.text)]
		}
		if spellings[string(v.json)] {
			return true
		}
		form, _ := jsonread.AppendCanonical(nil, v.json)
		return forms[string(form)]
	})
}

// enumStrings returns the decoded strings among the elements of a JSON array.
func enumStrings(array string) (texts []string) {
	visitElements([]byte(array), func(element, _ []byte) {
		r := jsonread.New(element)
		text := r.Text()
		if r.Done() {
			texts = append(texts, string(text))
		}
	})
	return texts
}

func hasUniqueElements(v limitedValue) bool {
	forms := map[string]bool{}
	visitElements(v.json, func(_, form []byte) { forms[string(form)] = true })
	return len(forms) == v.size
}

// visitElements calls visit with the text and the canonical form of each element of a JSON array.
func visitElements(array []byte, visit func(element, form []byte)) {
	var form []byte
	r := jsonread.New(array)
	for more := r.Peek() == '[' && r.Open(']'); more; more = r.More(']') {
		start := r.Offset()
		r.Skip()
		form, _ = jsonread.AppendCanonical(form[:0], r.Since(start))
		visit(r.Since(start), form)
	}
}
