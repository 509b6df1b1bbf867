package rawjson

import (
	"errors"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

const (
	// MaxTypeDepth is the largest [TypeDepth] that [Check] accepts.
	MaxTypeDepth = 1000
	// iceberg-go decodes nested types one level at a time, so it reads a byte at depth 10 ten
	// times. To bound that work, the sum of the depths of all bytes must not exceed minDepthLimit +
	// depthPerByte * length. A 1 MiB schema then takes at most 2 seconds.
	minDepthLimit = 8 << 20
	depthPerByte  = 12
)

var errTooDeep = errors.New("the JSON is nested too deeply for its size")

// checkNesting returns an error if text is nested so deeply that iceberg-go would take too long to
// read it.
func checkNesting(text Value) error {
	if sumOfDepths(text) > minDepthLimit+depthPerByte*len(text) || TypeDepth(text) > MaxTypeDepth {
		return errTooDeep
	}
	return nil
}

// IsShallow reports whether a value inside depth arrays and objects adds no more to its document's
// nesting than [Check] allows for its size.
func IsShallow(text Value, depth int) bool {
	return sumOfDepths(text) <= (depthPerByte-depth)*len(text)
}

// sumOfDepths sums the depths of all bytes, by summing the lengths of all arrays and objects.
func sumOfDepths(text Value) (sum int) {
	r := jsonread.NewLenient(text)
	for token := r.Token(); token != nil; token = r.Token() {
		switch token[0] {
		case '{', '[':
			sum -= r.Offset()
		case '}', ']':
			sum += r.Offset()
		}
	}
	return sum
}

// TypeDepth returns how deeply the types in a schema are nested, counting one level per struct,
// list or map. text must be valid JSON that contains the schema as a field, such as a request body;
// a bare schema yields one level less.
func TypeDepth(text Value) int {
	var isFieldValue []bool // one entry per object enclosing the current token
	depth, deepest := 0, 0
	afterColon := false
	r := jsonread.NewLenient(text)
	for token := r.Token(); token != nil; token = r.Token() {
		switch token[0] {
		case '{':
			isFieldValue = append(isFieldValue, afterColon)
			if afterColon {
				depth++
				deepest = max(deepest, depth)
			}
		case '}':
			if isFieldValue[len(isFieldValue)-1] {
				depth--
			}
			isFieldValue = isFieldValue[:len(isFieldValue)-1]
		}
		afterColon = token[0] == ':'
	}
	return deepest
}
