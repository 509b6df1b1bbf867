package rawjson

import (
	"bytes"
	"errors"
)

// eachPart calls visit with each element of an array. For an object, it calls visit with the first name, the first value,
// the second name, and so on.
func eachPart(text Value, visit func(part Value)) error {
	depth, start := 0, 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = endOfString(text, i)
		case '{', '[':
			if depth++; depth == 1 {
				start = i + 1
			}
		case ',', ':':
			if depth == 1 {
				visit(bytes.TrimSpace(text[start:i]))
				start = i + 1
			}
		case '}', ']':
			if depth--; depth > 0 {
				continue
			}
			if last := bytes.TrimSpace(text[start:i]); len(last) > 0 {
				visit(last)
			}
			return nil
		}
	}
	return errMalformed
}

// eachMember calls visit with the quoted name and the value of each member of the object in text.
func eachMember(text Value, visit func(name, value Value)) error {
	var name Value
	err := eachPart(text, func(part Value) {
		if name == nil {
			name = part
			return
		}
		visit(name, part)
		name = nil
	})
	if err == nil && name != nil {
		err = errMalformed
	}
	return err
}

// endOfString returns the index of the quote that ends the string at i, or len(text).
func endOfString(text Value, i int) int {
	if n := bytes.IndexByte(text[i+1:], '"'); n >= 0 && text[i+n] != '\\' {
		return i + 1 + n
	}
	for i++; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return min(i, len(text))
}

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
	sum, depth := 0, 0
	for i := 0; i < len(text); i++ {
		start := i
		switch text[i] {
		case '"':
			i = endOfString(text, i)
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
		sum += depth * (i - start + 1)
	}
	if sum > minDepthLimit+depthPerByte*len(text) || TypeDepth(text) > MaxTypeDepth {
		return errTooDeep
	}
	return nil
}

// TypeDepth returns how deeply the types in a schema are nested. Each struct, list or map adds a level. The text must
// be valid JSON with the schema as a member, such as a request body: the schema alone gives one level less.
func TypeDepth(text Value) int {
	var isMember []bool // for each object around the current byte
	depth, deepest := 0, 0
	afterColon := false
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = endOfString(text, i)
		case '{':
			isMember = append(isMember, afterColon)
			if afterColon {
				depth++
				deepest = max(deepest, depth)
			}
		case '}':
			if isMember[len(isMember)-1] {
				depth--
			}
			isMember = isMember[:len(isMember)-1]
		case ':':
			afterColon = true
			continue
		case ' ', '\t', '\n', '\r':
			continue
		}
		afterColon = false
	}
	return deepest
}
