package codec

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"reflect"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/internal/wire/pattern"
	"github.com/onceberg/onceberg/runtime/internal/gotype"
)

// Unmarshal decodes JSON into a generated model. Unlike encoding/json, it matches property names
// case-sensitively.
func Unmarshal[T any](text []byte, dest *T) error {
	if err := decode(text, reflect.ValueOf(dest).Elem()); err != nil {
		return err
	}
	return nil
}

// decode stores the value of text in dest, without a shape.
func decode(text []byte, dest reflect.Value) *shapeError {
	return new(validator).decode(text, nil, dest)
}

// validator checks values that share one limit for patterns, such as all those of a request.
type validator struct{ patterns pattern.Spent }

// check validates the syntax and shape of text.
func (v *validator) check(text []byte, shape *linkedShape) *shapeError {
	return v.decodeAs(text, shape, nil, reflect.Value{})
}

// decode validates text and stores its value in dest.
func (v *validator) decode(text []byte, shape *linkedShape, dest reflect.Value) *shapeError {
	return v.decodeAs(text, shape, gotype.Of(dest.Type()), dest)
}

// decodeAs is like decode, with t describing dest. If t is nil, it only validates.
func (v *validator) decodeAs(text []byte, shape *linkedShape, t *gotype.Type, dest reflect.Value) *shapeError {
	d := newDecoder(text)
	d.patterns, d.prepaysVisit = v.patterns, t != nil
	err := d.readValue(shape, t, dest, false)
	v.patterns = d.patterns
	if err != nil || !d.Done() {
		if syntax := jsonread.Validate(text); syntax != nil {
			return &shapeError{problem: "is " + syntax.Error()}
		}
	}
	return err
}

// decoder validates and decodes JSON in a single pass. Its methods read the next value, check it
// against shape s and store it in v, whose type is t. If t is nil, they only validate.
type decoder struct {
	jsonread.Reader
	rereadBudget int // how many more bytes may be reread; see maxRereads
	unionDepth   int
	unionResults map[unionAt]unionResult
	// sizes holds the lengths of large skipped values by offset. It is nil until rereadBudget
	// falls below lowBudget, which few requests reach.
	sizes     map[int]int
	lowBudget int

	schemaSteps int // see schemaCheck
	patterns    pattern.Spent

	block           strings.Builder // see newString
	optionalStrings []string        // see newOptionalString

	strictness strictness
	isResponse bool // writeOnly properties are not required
	isScratch  bool // see decodeScratch
	// prepaysVisit also matches the costly patterns of an object's or list's variants after the first valid one.
	// Visit will match them, but has no access to the request's limit.
	prepaysVisit bool

	isRanking  bool // the decoder computes score
	score      score
	rankBudget int // see tryRemaining
}

func newDecoder(text []byte) decoder {
	budget := maxRereads*len(text) + 1<<20
	return decoder{Reader: jsonread.New(text), rereadBudget: budget, rankBudget: budget, lowBudget: budget - budget/16}
}

// jsonTypes maps each kind to the JSON type that it can store. Zero allows any.
var jsonTypes = [...]JSONType{
	gotype.Bool: JSONBoolean, gotype.Int: JSONInteger, gotype.Uint: JSONInteger, gotype.Float: JSONNumber, gotype.Number: JSONNumber,
	gotype.String: JSONString, gotype.Slice: JSONArray, gotype.Map: JSONObject, gotype.Struct: JSONObject,
}

func (d *decoder) readValue(s *linkedShape, t *gotype.Type, v reflect.Value, mayBeNull bool) *shapeError {
	if s == nil && t == nil {
		d.skip()
		return nil
	}
	s = s.orAny()
	found := nextType(&d.Reader)
	if found == JSONNull {
		return d.checkAndReadNull(s, t, v, mayBeNull)
	}
	if s.nullOr != nil {
		s = s.nullOr
	}
	if !s.types.allows(found) {
		if s.plainIntegers || !s.types.allowsAsInteger(found, d.Reader) {
			return wrongType(s.types, found)
		}
		found = JSONInteger
	}
	t, v = followPointers(t, v)
	switch {
	case t == nil:
	case t.Kind == gotype.Nullable:
		value := reflect.New(t.Elem.Go).Elem()
		err := d.readValue(s, t.Elem, value, false)
		setNullable(v, true, value)
		return err
	case jsonTypes[t.Kind] == 0:
		return d.readAsText(s, t, v)
	case !jsonTypes[t.Kind].allows(found):
		if !jsonTypes[t.Kind].allowsAsInteger(found, d.Reader) {
			return wrongType(jsonTypes[t.Kind], found)
		}
		found = JSONInteger
	}
	if s.tag != "" || s.anyOf != nil {
		return d.readUnion(s, t, v, found)
	}
	return d.readContent(s, t, v, found)
}

// followPointers returns the value that v leads to, allocating any nil pointers on the way.
func followPointers(t *gotype.Type, v reflect.Value) (*gotype.Type, reflect.Value) {
	for t != nil && t.Kind == gotype.Pointer {
		if v.IsNil() {
			v.Set(reflect.New(t.Elem.Go))
		}
		t, v = t.Elem, v.Elem()
	}
	return t, v
}

// checkAndReadNull reads a null. If mayBeNull is true, it accepts one even if the shape doesn't.
func (d *decoder) checkAndReadNull(s *linkedShape, t *gotype.Type, v reflect.Value, mayBeNull bool) *shapeError {
	if !mayBeNull && !s.allowsNull() {
		return &shapeError{problem: "must not be null"}
	}
	if !mayBeNull && s.types == 0 { // only a limit can exclude null
		start := d.Reader
		if err := d.readContent(s, nil, reflect.Value{}, JSONNull); err != nil {
			return err
		}
		d.Reader = start
	}
	return d.readNull(t, v)
}

// readUnion checks a value against a union's variants. It rereads the value if it has to be stored
// or the shape has other constraints.
func (d *decoder) readUnion(s *linkedShape, t *gotype.Type, v reflect.Value, found JSONType) *shapeError {
	start := d.Reader
	before := d.score
	if err := d.checkUnionOnce(s, found); err != nil {
		return err
	}
	d.score = d.score.plus(before)

	hasOnlyVariants := s.properties == nil && !s.hasLimits() && !s.open
	if t == nil && hasOnlyVariants {
		return nil
	}
	d.returnTo(start)
	return d.readContent(s, t, v, found)
}

// readContent reads a value whose type has been checked, and applies its limits.
func (d *decoder) readContent(s *linkedShape, t *gotype.Type, v reflect.Value, found JSONType) (err *shapeError) {
	start := d.Offset()
	value := limitedValue{jsonType: found}
	switch found {
	case JSONObject:
		value.size, err = d.readObject(s, t, v)
	case JSONArray:
		value.size, err = d.readArray(s, t, v)
	case JSONString:
		value.text = d.Text()
		if t != nil {
			v.SetString(d.newString(value.text))
		}
	default:
		isRespelled := found == JSONInteger && !d.IsInteger()
		value.json = d.Value()
		if isRespelled {
			value.json = asInteger(value.json)
			d.score.respelled++
		}
		err = setLiteral(s, t, v, value.json)
	}
	isUnconstrained := !s.hasLimits() && s.constraints == nil
	if isUnconstrained || err != nil || d.Failed() {
		return err
	}
	if value.json == nil {
		value.json = d.Since(start)
	}
	return d.checkLimits(s, value, start)
}

// checkLimits applies the limits and constraints to the value that the decoder has just read from
// offset.
func (d *decoder) checkLimits(s *linkedShape, value limitedValue, offset int) *shapeError {
	if s.rereads || value.jsonType&(JSONArray|JSONObject) == 0 {
		d.rereadBudget -= len(value.json)
	}
	if d.rereadBudget < 0 {
		return nestedTooDeeply()
	}
	for _, limit := range s.limitsAt(d.strictness) {
		if problem := limit(value); problem != "" {
			return &shapeError{problem: problem}
		}
	}
	if d.strictness != allLimits {
		return nil
	}
	if value.jsonType == JSONString {
		if err := d.checkPatterns(s, value.text); err != nil {
			return err
		}
	}
	if s.constraints == nil {
		return nil
	}
	return d.checkConstraints(s, value.jsonType, offset)
}

// setLiteral stores a number or a boolean.
func setLiteral(s *linkedShape, t *gotype.Type, v reflect.Value, text []byte) *shapeError {
	const safeDigits = 18 // every integer of this length fits an int64
	var err error
	switch {
	case t == nil:
		if s.types&^JSONNull == JSONInteger && len(text) > safeDigits {
			_, err = strconv.ParseInt(string(text), 10, 64)
		}
	case t.Kind == gotype.Bool:
		v.SetBool(string(text) == "true")
	case t.Kind == gotype.Int:
		number, ok := smallInteger(text)
		if !ok || v.Kind() != reflect.Int64 {
			number, err = strconv.ParseInt(string(text), 10, t.Go.Bits())
		}
		v.SetInt(number)
	case t.Kind == gotype.Uint:
		var number uint64
		number, err = strconv.ParseUint(string(text), 10, t.Go.Bits())
		v.SetUint(number)
	case t.Kind == gotype.Float:
		var number float64
		number, err = strconv.ParseFloat(string(text), 64)
		v.SetFloat(number)
	default:
		v.SetString(string(text))
	}
	if err != nil {
		return outOfRange()
	}
	return nil
}

// smallInteger parses up to 15 unsigned digits faster than strconv. The result is exact as a
// float64.
func smallInteger(text []byte) (number int64, ok bool) {
	for _, c := range text {
		if c-'0' > 9 {
			return 0, false
		}
		number = number*10 + int64(c-'0')
	}
	return number, len(text) <= 15
}

func (d *decoder) readNull(t *gotype.Type, v reflect.Value) *shapeError {
	if t != nil {
		switch t.Kind {
		case gotype.Other, gotype.Raw, gotype.Union:
			return d.readAsText(nil, t, v)
		case gotype.Nullable:
			setNullable(v, false, reflect.Zero(t.Elem.Go))
		default:
			v.SetZero()
		}
	}
	d.Skip()
	return nil
}

// setNullable sets a nullable.Nullable, which is a map with one entry. The key false means null.
func setNullable(nullable reflect.Value, key bool, value reflect.Value) {
	nullable.Set(reflect.MakeMap(nullable.Type()))
	nullable.SetMapIndex(reflect.ValueOf(key), value)
}

// readAsText checks a value and passes its text to a type that stores the text or decodes it
// itself.
func (d *decoder) readAsText(s *linkedShape, t *gotype.Type, v reflect.Value) *shapeError {
	if d.isScratch && isHolder(t) && d.Peek() == '{' {
		return d.readScratchHolder(t, v)
	}
	if s == anyShape {
		s = nil // skips the value faster
	}
	start := d.Offset()
	if err := d.readValue(s, nil, reflect.Value{}, false); err != nil || d.Failed() {
		return err
	}
	if t.Kind == gotype.Raw {
		v.SetBytes(bytes.Clone(d.Since(start)))
		return nil
	}
	var err error
	text := d.Since(start)
	dest := v.Addr().Interface()
	switch unmarshaler, ok := dest.(json.Unmarshaler); {
	case ok:
		err = unmarshaler.UnmarshalJSON(text)
	// Generated code defines named types for any.
	case v.Kind() == reflect.Interface && v.Type().NumMethod() == 0:
		err = unmarshalAny(text, v.Addr().Convert(reflect.TypeFor[*any]()).Interface().(*any))
	default:
		err = json.Unmarshal(text, dest)
	}
	if wrong, ok := errors.AsType[*shapeError](err); ok || err == nil {
		return wrong
	}
	return &shapeError{problem: "has the wrong type or is out of range"}
}

// readElement is readValue with a fast path for the typical elements of long lists.
func (d *decoder) readElement(s *linkedShape, t *gotype.Type, v reflect.Value) *shapeError {
	if s == nil && t == nil {
		d.skip()
		return nil
	}
	s = s.orAny()
	if s.plain.objects && canStore(t, gotype.Struct) && d.Peek() == '{' {
		_, err := d.readObject(s, t, v)
		return err
	}
	if d.readPlain(s, t, v) {
		return nil
	}
	return d.readValue(s, t, v, false)
}

// maxFirstCapacity limits the memory that a short list wastes after a long one.
const maxFirstCapacity = 32

// readArray reads an array and returns its length.
func (d *decoder) readArray(s *linkedShape, t *gotype.Type, v reflect.Value) (size int, err *shapeError) {
	var elementType *gotype.Type
	var element reflect.Value
	if t != nil {
		elementType = t.Elem
		v.SetZero()
	}
	for more := d.Open(']'); more; more = d.More(']') {
		if s.maxItems.isReached(size, d.strictness) {
			return size, &shapeError{problem: s.maxItems.problem}
		}
		if t != nil {
			if size == v.Cap() {
				v.Grow(cmp.Or(size, int(t.LastLen.Load()), 4))
			}
			v.SetLen(size + 1)
			element = v.Index(size)
		}
		if err := d.readElement(s.element(size), elementType, element); err != nil {
			return size, err.within(strconv.Itoa(size))
		}
		size++
	}
	if t != nil && size == 0 {
		v.Set(reflect.MakeSlice(t.Go, 0, 0))
	} else if last := int32(min(size, maxFirstCapacity)); t != nil && t.LastLen.Load() != last {
		t.LastLen.Store(last)
	}
	return size, nil
}
