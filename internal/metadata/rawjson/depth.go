package rawjson

import (
	"errors"

	"github.com/onceberg/onceberg/internal/jsonread"
)

const (
	// MaxTypeDepth is the maximum of [TypeDepth] in text that [Check] accepts.
	MaxTypeDepth = 1000
	// iceberg-go decodes nested types level by level, so it reads a byte at depth 10 ten times. To limit the time, the sum
	// of the depths of all bytes must not exceed minDepthLimit + depthPerByte * length. A schema of 1 MiB then takes at
	// most 2 seconds.
	minDepthLimit = 8 << 20
	depthPerByte  = 12
)

var errTooDeep = errors.New("the text is nested too deep for its size")

// checkNesting returns an error if reading the text would take iceberg-go too long.
func checkNesting(text Value) error {
	sum := 0 // the lengths of all arrays and objects add up to the depths of all bytes
	r := jsonread.NewLenient(text)
	for token := r.Token(); token != nil; token = r.Token() {
		switch token[0] {
		case '{', '[':
			sum -= r.Offset()
		case '}', ']':
			sum += r.Offset()
		}
	}
	if sum > minDepthLimit+depthPerByte*len(text) || TypeDepth(text) > MaxTypeDepth {
		return errTooDeep
	}
	return nil
}

// TypeDepth returns how deeply the types in a schema are nested. Each struct, list or map adds a level. The text must
// be valid JSON with the schema as a member, such as a request body: the schema alone gives one level less.
func TypeDepth(text Value) int {
	var isFieldValue []bool // for each object around the current token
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
