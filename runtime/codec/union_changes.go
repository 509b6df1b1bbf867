package codec

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/gotype"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// WithChangedFields returns a union's JSON, updated with the holder's fields that no longer match
// it. Everything else keeps its original JSON, because a field's Go type may drop properties that
// a variant declares. It modifies neither argument.
func WithChangedFields[U any](union []byte, holder *U) ([]byte, error) {
	t, v := describeHolder(holder)
	return withChangedFields(union, t, v)
}

func withChangedFields(union []byte, t *gotype.Type, holder reflect.Value) ([]byte, error) {
	object := union
	if len(union) == 0 {
		object = []byte("{}")
	}
	if !isHolder(t) || !isObject(object) { // there are no fields to compare
		return union, nil
	}

	changes := propertyChanges{}
	if err := changes.addFields(object, t, holder); err != nil {
		return nil, err
	}
	if t.Additional != nil {
		if err := changes.addEntries(object, holder.Field(t.Additional.Index)); err != nil {
			return nil, err
		}
	}
	if len(changes) == 0 {
		return union, nil
	}
	return changes.apply(object), nil
}

// DiscriminatorWithFields is like Discriminator, but sees a change to the holder's field. As long
// as that field is unchanged, it doesn't read the others, which may be large.
func DiscriminatorWithFields[U any](union []byte, holder *U, property string) (string, error) {
	t, v := describeHolder(holder)
	own := ownProperty(t, v, property)
	r := jsonread.New(union)
	if !own.IsValid() || (r.Find(property) && decodesTo(r.Value(), own)) {
		return Discriminator(union, property)
	}
	current, err := withChangedFields(union, t, v)
	if err != nil {
		return "", err
	}
	return Discriminator(current, property)
}

// ownProperty returns the holder's map entry or field for a property, or the zero Value.
func ownProperty(t *gotype.Type, holder reflect.Value, name string) reflect.Value {
	if t.Additional != nil {
		if entry := holder.Field(t.Additional.Index).MapIndex(reflect.ValueOf(name)); entry.IsValid() {
			return entry
		}
	}
	if i := t.FieldIndex([]byte(name)); i >= 0 {
		return holder.Field(t.Fields[i].Index)
	}
	return reflect.Value{}
}

func isObject(text []byte) bool {
	r := jsonread.New(text)
	return r.Peek() == '{'
}

// propertyChanges maps property names to their new JSON. A nil value removes the property.
type propertyChanges map[string][]byte

// addFields records the holder's fields that differ from what object decodes to.
func (c propertyChanges) addFields(object []byte, t *gotype.Type, holder reflect.Value) error {
	declared := t.AsStruct()
	declared.Additional = nil
	original, problem := decodeScratch(object, declared)
	if problem != nil {
		return problem
	}
	for _, field := range t.Fields {
		value := holder.Field(field.Index)
		if reflect.DeepEqual(value.Interface(), original.Field(field.Index).Interface()) {
			continue
		}
		text, err := marshalField(field, value)
		if err != nil {
			return fmt.Errorf("encoding property %q: %w", field.Name, err)
		}
		c[field.Name] = text
	}
	return nil
}

// addEntries records the additional properties that are new or changed. As in MarshalWithFields,
// a missing entry removes nothing: FromWithFields leaves the variant's properties out of the map.
func (c propertyChanges) addEntries(object []byte, entries reflect.Value) error {
	if entries.Len() == 0 {
		return nil
	}
	properties := jsonread.SplitObject[[]byte](jsonread.New(object))
	for key, value := range entries.Seq2() {
		name := key.String()
		if decodesTo(properties[name], value) {
			continue
		}
		text, err := jsoncodec.Marshal(value.Interface())
		if err != nil {
			return fmt.Errorf("encoding property %q: %w", name, err)
		}
		c[name] = text
	}
	return nil
}

// decodesTo reports whether a property's JSON, which is nil if it is missing, decodes to value.
func decodesTo(text []byte, value reflect.Value) bool {
	if text == nil {
		return false
	}
	decoded, problem := decodeScratch(text, gotype.Of(value.Type()))
	return problem == nil && reflect.DeepEqual(decoded.Interface(), value.Interface())
}

// decodeScratch decodes valid JSON into a value that is only used for a comparison. It reads nested
// holders in the same pass: their UnmarshalJSON would rescan and copy the text at every level, and
// visiting each node of a deep tree would take cubic time.
func decodeScratch(text []byte, t *gotype.Type) (reflect.Value, *shapeError) {
	value := reflect.New(t.Go).Elem()
	d := newDecoder(text)
	d.isScratch = true
	return value, d.readValue(nil, t, value, false)
}

// isHolder reports whether t is a generated union with fields of its own.
func isHolder(t *gotype.Type) bool {
	if t.Fields == nil && t.Additional == nil {
		return false
	}
	last := t.Go.Field(t.Go.NumField() - 1)
	return last.Name == "union" && last.Type == reflect.TypeFor[json.RawMessage]()
}

// readScratchHolder is like UnmarshalWithFields, but the holder shares the decoder's text.
func (d *decoder) readScratchHolder(t *gotype.Type, v reflect.Value) *shapeError {
	start := d.Offset()
	v.SetZero()
	_, err := d.readObject(anyShape, t.AsStruct(), v)
	union := v.Field(v.NumField() - 1) // unexported, so reflect cannot set it
	*(*json.RawMessage)(union.Addr().UnsafePointer()) = d.Since(start)
	return err
}

// apply returns a copy of object with the changes. It copies the other properties in order, so a
// repeated discriminator still selects the variant that was validated.
func (c propertyChanges) apply(object []byte) []byte {
	out := append(make([]byte, 0, len(object)), '{')
	add := func(property []byte) {
		if len(out) > 1 {
			out = append(out, ',')
		}
		out = append(out, property...)
	}

	r := jsonread.New(object)
	r.Peek()
	for more := r.Open('}'); more; more = r.More('}') {
		start := r.Offset()
		_, isChanged := c[string(r.Name())]
		r.Skip()
		if !isChanged {
			add(r.Since(start))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if c[name] != nil {
			add(slices.Concat(quote(name), []byte(":"), c[name]))
		}
	}
	return append(out, '}')
}
