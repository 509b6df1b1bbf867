package codec

import (
	"math"
	"reflect"
	"strconv"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/gotype"
)

// Most values in a body are strings, booleans and integers that are obviously valid. This file is
// the fast path for these "plain" values. It never rejects a value: everything else goes to
// readValue, which produces all error messages.

// plainValues describes values that are certain to match a shape. Others may match it too.
type plainValues struct {
	allStrings bool
	strings    []string // the values of a short enum
	booleans   bool
	objects    bool // readObject does all the checks that an object needs
	// The plain integers are those in [minInteger, endInteger).
	minInteger, endInteger int64
}

// maxPlainEnum is the largest enum for which a linear search is faster than hashing.
const maxPlainEnum = 8

func (s Shape) plainValues() (plain plainValues) {
	isUnion := s.AnyOf != nil || s.Variants != nil || s.Tag != ""
	if isUnion || s.NullOr != "" || s.Constraints != nil {
		return plain
	}
	plain.booleans = s.Types.allows(JSONBoolean) && len(s.Limits) == 0
	plain.objects = s.Types.allows(JSONObject) && len(s.Limits) == 0
	if s.Types.allows(JSONString) {
		plain.allStrings = len(s.Limits) == 0
		plain.strings = plainEnum(s.Limits)
	}
	if s.Types.allows(JSONInteger) {
		plain.minInteger, plain.endInteger = plainRange(s.Limits)
	}
	return plain
}

// plainEnum returns the strings of a short enum, if that is the only limit.
func plainEnum(limits []Limit) []string {
	if len(limits) != 1 || limits[0].Keyword != "enum" {
		return nil
	}
	values := enumStrings(limits[0].Value)
	if len(values) > maxPlainEnum {
		return nil
	}
	return values
}

// plainRange returns a half-open range of integers that satisfy all limits. It is empty unless
// every limit is a simple bound.
func plainRange(limits []Limit) (first, end int64) {
	end = math.MaxInt64
	for _, limit := range limits {
		bound, err := strconv.ParseInt(limit.Value, 10, 32)
		switch {
		case limit == Limit{"format", "int32"}:
			end = min(end, math.MaxInt32+1)
		case limit.Keyword == "minimum" && err == nil:
			first = max(first, bound)
		case limit.Keyword == "maximum" && err == nil:
			end = min(end, bound+1)
		default:
			return 0, 0
		}
	}
	return first, end
}

// isPlainString reports whether the next value is a string and s allows any string.
func (d *decoder) isPlainString(s *linkedShape) bool {
	return s.orAny().plain.allStrings && d.Peek() == '"'
}

// readPlain reads the next value if it is plain and type t can store it without conversion.
// Otherwise it returns false without consuming the value.
func (d *decoder) readPlain(s *linkedShape, t *gotype.Type, v reflect.Value) bool {
	switch d.Peek() {
	case '"':
		switch {
		case !s.plain.allStrings:
			return d.readPlainEnum(s, t, v)
		case t == nil:
			d.skip()
		case t.Kind == gotype.String:
			v.SetString(d.newString(d.Text()))
		case t.IsStringPointer:
			v.Set(reflect.ValueOf(d.newOptionalString(d.Text())))
		default:
			return false
		}
		return true
	case 't', 'f':
		if !s.plain.booleans || !canStore(t, gotype.Bool) {
			return false
		}
		value := d.Bool()
		if t != nil {
			v.SetBool(value)
		}
		return true
	}
	return d.readPlainInteger(s, t, v)
}

// canStore reports whether t has the given kind, or is nil because the value is only validated.
func canStore(t *gotype.Type, kind gotype.Kind) bool { return t == nil || t.Kind == kind }

// readPlainEnum reads an enum value. It stores the shape's own string to avoid a copy.
func (d *decoder) readPlainEnum(s *linkedShape, t *gotype.Type, v reflect.Value) bool {
	if s.plain.strings == nil || !canStore(t, gotype.String) {
		return false
	}
	ahead := jsonread.New(d.Rest())
	text := ahead.Text()
	for _, value := range s.plain.strings {
		if value != string(text) {
			continue
		}
		if ahead.Failed() || !d.skipPlain(s, ahead.Offset()) {
			return false
		}
		if t != nil {
			v.SetString(value)
		}
		return true
	}
	return false
}

func (d *decoder) readPlainInteger(s *linkedShape, t *gotype.Type, v reflect.Value) bool {
	number, size := d.PeekNatural()
	if size == 0 || number < s.plain.minInteger || number >= s.plain.endInteger {
		return false
	}
	if t == nil {
		return d.skipPlain(s, size)
	}
	if t.Kind != gotype.Int || number > t.MaxInt || !d.skipPlain(s, size) {
		return false
	}
	v.SetInt(number)
	return true
}

// skipPlain advances past a value of size bytes. Like readContent, it charges a value with limits
// to rereadBudget, and returns false if the budget is too small.
func (d *decoder) skipPlain(s *linkedShape, size int) bool {
	if s.limits != nil {
		if d.rereadBudget < size {
			return false
		}
		d.rereadBudget -= size
	}
	d.Advance(size)
	return true
}
