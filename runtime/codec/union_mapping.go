package codec

import (
	"encoding/json"
	"reflect"
	"slices"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// Mapping is a discriminator mapping that may cover only some of a union's variants, for example
// because another one is inline. It guides Visit and FromX, but never makes a value invalid.
type Mapping struct {
	// Property is the name of the discriminator.
	Property string
	// Values lists the discriminator values of each mapped variant. If IsLiteral is true, they are
	// the JSON of numbers or booleans.
	Values    [][]string
	IsLiteral bool
	// Shape names a shape in Checker whose AnyOf lists the same variants as Values.
	Checker *Checker
	Shape   string
}

// Select returns the index of the variant that a union's discriminator names. It returns -1 if
// the discriminator is missing or unmapped, or if the union is not valid for that variant.
func (m Mapping) Select(union []byte) int {
	variant, _ := m.lookup(union)
	if variant < 0 || !m.Checker.isValidVariant(union, m.Shape, variant) {
		return -1
	}
	return variant
}

// lookup returns the variant that a union's discriminator names, or -1, and whether the
// discriminator is set. A Go zero value counts as unset unless it is mapped.
func (m Mapping) lookup(union []byte) (variant int, isSet bool) {
	value, err := Discriminator(union, m.Property)
	if value == "" {
		return -1, err != nil
	}
	variant = slices.IndexFunc(m.Values, func(values []string) bool { return slices.Contains(values, value) })
	isZero := m.IsLiteral && (value == "0" || value == "false")
	return variant, variant >= 0 || !isZero
}

// SetDiscriminator writes the first mapped value of a variant into a union that was just set to
// that variant. It keeps an existing value unless it selects another variant, so that a value
// that Visit could not map survives a round trip. holder is the union's struct.
func SetDiscriminator[U any](holder *U, union *json.RawMessage, m Mapping, variant int) error {
	current, err := WithChangedFields(*union, holder)
	if err != nil || !m.needsValue(*union, current, variant) {
		return err
	}
	value := quote(m.Values[variant][0])
	if m.IsLiteral {
		value = []byte(m.Values[variant][0])
	}

	t, v := describeHolder(holder)
	if i := t.FieldIndex([]byte(m.Property)); i >= 0 {
		field := v.Field(t.Fields[i].Index)
		field.SetZero() // a copy of the union may share a pointer
		if err := decode(value, field); err != nil {
			return err.within(m.Property)
		}
	}
	if t.Additional != nil {
		v.Field(t.Additional.Index).SetMapIndex(reflect.ValueOf(m.Property), reflect.Value{})
	}
	*union = propertyChanges{m.Property: value}.apply(*union)
	return nil
}

// needsValue reports whether SetDiscriminator must write a value. own is the variant's JSON, and
// current also includes the union's own fields.
func (m Mapping) needsValue(own, current []byte, variant int) bool {
	if !isObject(own) {
		return false
	}
	named, isSet := m.lookup(current)
	if !isSet {
		return true
	}
	if named < 0 || named == variant {
		return false
	}
	if _, isOwn := m.lookup(own); !isOwn {
		return true // the union's field still names the previous variant
	}
	return m.Checker.isValidVariant(current, m.Shape, named)
}

// ClearDiscriminator resets the holder's discriminator field if it still names the previous
// variant. union was just set to an unmapped variant, and previous is the JSON that it replaced.
func ClearDiscriminator[U any](holder *U, previous, union []byte, m Mapping) {
	if _, isOwn := m.lookup(union); isOwn || m.Select(previous) < 0 {
		return
	}
	t, v := describeHolder(holder)
	field := ownProperty(t, v, m.Property)
	r := jsonread.New(previous)
	if field.CanSet() && r.Find(m.Property) && decodesTo(r.Value(), field) {
		field.SetZero()
	}
}
