package codec

import (
	"encoding/json"
	"reflect"

	"github.com/onceberg/onceberg/runtime/internal/gotype"
)

// readObject reads an object and returns its number of properties.
func (d *decoder) readObject(s *linkedShape, t *gotype.Type, v reflect.Value) (size int, err *shapeError) {
	present := make([]bool, s.required)
	var decoded uint64 // a bit for each field
	entries := prepareMap(t, v)
	own := d.score.own // excludes the properties of nested objects
	var readOnly []string
	for more := d.Open('}'); more; more = d.More('}') {
		if s.maxProperties.isReached(size, d.strictness) {
			return size, &shapeError{problem: s.maxProperties.problem}
		}
		name, i, j := d.readName(s, t)
		shape := s.values
		mayBeNull := false
		switch {
		case i >= s.required:
			shape = s.properties[i].shape
			mayBeNull = !s.open
		case i >= 0:
			shape = s.properties[i].shape
			present[i] = true
		case s.isClosedAt(d.strictness):
			return size, &shapeError{path: []string{string(name)}, problem: "is not allowed"}
		}
		if d.isRanking {
			own = own.plus(d.scoreProperty(s, i))
			readOnly = s.appendIfReadOnly(readOnly, name)
		}
		switch {
		case j >= 0:
			decoded |= 1 << j
			field := &t.Fields[j]
			value := v.Field(field.Index)
			if !d.readPlain(shape.orAny(), field.Type, value) {
				err = d.readField(shape, field.Type, value, mayBeNull)
			}
		case t == nil:
			if !d.readPlain(shape.orAny(), nil, reflect.Value{}) {
				err = d.readValue(shape, nil, reflect.Value{}, mayBeNull)
			}
		case entries != nil && d.isPlainString(shape):
			entries[d.newString(name)] = d.newString(d.Text())
		default:
			err = d.readAdditionalProperty(shape, t, v, name, mayBeNull)
		}
		if err != nil {
			return size, err.within(string(name))
		}
		size++
	}
	d.score.own = own
	if len(readOnly) < len(s.readOnly) {
		d.noteGaps(s, readOnly, size)
	}
	return size, d.checkRequired(s, present, t, v, decoded)
}

// readField is readValue for a struct's field.
func (d *decoder) readField(s *linkedShape, t *gotype.Type, v reflect.Value, mayBeNull bool) *shapeError {
	if s.orAny().rejectsRepeats && !v.IsZero() {
		return &shapeError{problem: "is repeated"}
	}
	return d.readValue(s, t, v, mayBeNull)
}

// readName reads a property name, and also returns its indexes in s.properties and t.Fields, or -1.
func (d *decoder) readName(s *linkedShape, t *gotype.Type) (name []byte, property, field int) {
	d.Peek()
	rest := d.Rest()
	property, field = -1, -1
	size := 0
	if s.properties != nil {
		property, size = s.names.Match(rest)
	} else if t != nil {
		field, size = t.MatchField(rest)
	}
	if size == 0 {
		name = d.Name()
		return name, s.propertyIndex(name), t.FieldIndex(name)
	}
	if property >= 0 && t != nil {
		field = t.FieldOf(s.names.At(property))
	}
	d.Advance(size)
	return rest[len(`"`) : size-len(`":`)], property, field
}

// prepareMap allocates v if it is a nil map. It returns v if it is a string map, or else nil.
func prepareMap(t *gotype.Type, v reflect.Value) map[string]string {
	if t == nil || t.Kind != gotype.Map {
		return nil
	}
	if v.IsNil() {
		v.Set(reflect.MakeMap(t.Go))
	}
	if t.IsStringMap {
		return gotype.AsStringMap(v)
	}
	return nil
}

// checkRequired returns an error if an object lacks a property that its shape requires; present has
// one element for each. A missing property that only the Go type requires is recorded in v.
func (d *decoder) checkRequired(s *linkedShape, present []bool, t *gotype.Type, v reflect.Value, decoded uint64) *shapeError {
	for i, isPresent := range present {
		if !isPresent && (!d.isResponse || !s.properties[i].writeOnly) {
			return &shapeError{path: []string{s.properties[i].name}, problem: "is required"}
		}
	}
	if t == nil || t.Required == 0 {
		return nil
	}
	lacksRequired := t.Required&^decoded != 0
	if lacksRequired || !v.Field(t.Additional.Index).IsNil() {
		recordAbsent(t, v, decoded)
	}
	return nil
}

// recordAbsent records which required properties an object lacks, so that the encoder doesn't
// invent them. A snapshot in a format version 1 table, for example, may have no summary.
func recordAbsent(t *gotype.Type, v reflect.Value, decoded uint64) {
	properties, _ := reflect.TypeAssert[*map[string]json.RawMessage](v.Field(t.Additional.Index).Addr())
	if *properties == nil {
		*properties = map[string]json.RawMessage{}
	}
	for i, field := range t.Fields {
		if bit := uint64(1) << i; decoded&bit != 0 {
			delete(*properties, field.Name)
		} else if t.Required&bit != 0 && v.Field(field.Index).IsZero() {
			(*properties)[field.Name] = nil
		}
	}
}

// readAdditionalProperty reads a property that has no struct field. s is the value's shape, and v
// is the enclosing struct or map.
func (d *decoder) readAdditionalProperty(s *linkedShape, t *gotype.Type, v reflect.Value, name []byte, mayBeNull bool) *shapeError {
	switch {
	case t.Kind == gotype.Map:
		return d.readEntry(s, t, v, string(name))
	case t.Additional != nil:
		return d.readEntry(s, t.Additional.Type, v.Field(t.Additional.Index), string(name))
	}
	return d.readValue(s, nil, reflect.Value{}, mayBeNull)
}

// readEntry reads a value into the map v.
func (d *decoder) readEntry(s *linkedShape, t *gotype.Type, v reflect.Value, name string) *shapeError {
	if v.IsNil() {
		v.Set(reflect.MakeMap(t.Go))
	}
	if t.IsStringMap && d.isPlainString(s) {
		gotype.AsStringMap(v)[name] = d.newString(d.Text())
		return nil
	}
	value := reflect.New(t.Elem.Go).Elem()
	err := d.readValue(s, t.Elem, value, false)
	v.SetMapIndex(reflect.ValueOf(name), value)
	return err
}
