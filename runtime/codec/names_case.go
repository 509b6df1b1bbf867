package codec

import (
	"bytes"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// ownNameDepth is how many levels of objects are searched for names in the body of an application's
// own operation, where any declared property may name its object. Iceberg's bodies keep their names
// that high, and deeper objects tend to be data.
const ownNameDepth = 2

// findOtherCase reads a value and reports a declared property that is repeated in another letter
// case. encoding/json would decode both copies into one field, while handlers use only the declared
// spelling. The value matches one of shapes, and arrays don't count toward depth.
func findOtherCase(r *jsonread.Reader, shapes []*linkedShape, depth int) *shapeError {
	if !isContainer(r) || !slices.ContainsFunc(shapes, func(s *linkedShape) bool { return s != nil }) {
		r.Value()
		return nil
	}
	variants := possibleShapes(shapes, *r)
	if r.Peek() == '[' {
		var items []*linkedShape
		for _, array := range variants {
			items = append(items, array.items)
		}
		return findInElements(r, func(r *jsonread.Reader) *shapeError { return findOtherCase(r, items, depth) })
	}

	start := *r
	hasOtherCase := false
	problem := findInProperties(r, func(name []byte) *shapeError {
		if slices.ContainsFunc(variants, func(s *linkedShape) bool { return s.declaresOnlyOtherCase(name) }) {
			hasOtherCase = true
		}
		if depth == 1 || !isContainer(r) {
			r.Value()
			return nil
		}
		return findOtherCase(r, propertyShapes(variants, name), depth-1)
	})
	if problem != nil || !hasOtherCase { // an ordinary object needs no second pass
		return problem
	}
	return findTwoSpellings(&start, variants)
}

// isContainer reports whether r's next value is an object or an array.
func isContainer(r *jsonread.Reader) bool { return r.Peek() == '{' || r.Peek() == '[' }

// declaresOnlyOtherCase reports whether name is an undeclared spelling of a declared property.
func (s *linkedShape) declaresOnlyOtherCase(name []byte) bool {
	return !s.open && s.propertyIndex(name) < 0 && s.hasPropertyIgnoringCase(name)
}

// findTwoSpellings reads an object and reports two spellings of a declared property, unless one of
// its variants has room for both.
func findTwoSpellings(r *jsonread.Reader, variants []*linkedShape) *shapeError {
	if slices.ContainsFunc(variants, func(s *linkedShape) bool { return s.open || s == anyShape }) {
		return nil
	}
	var seen []string // only spellings of declared properties, so that the schema bounds its size
	return findInProperties(r, func(name []byte) *shapeError {
		r.Value()
		isDeclared := slices.ContainsFunc(variants, func(s *linkedShape) bool { return s.hasPropertyIgnoringCase(name) })
		if !isDeclared || slices.Contains(seen, string(name)) {
			return nil
		}
		for _, other := range seen {
			if strings.EqualFold(other, string(name)) && !declaresBoth(variants, name, []byte(other)) {
				return &shapeError{problem: "repeats the field " + other}
			}
		}
		seen = append(seen, string(name))
		return nil
	})
}

// possibleShapes returns the shapes that r's next value may match, with unions replaced by their
// variants.
func possibleShapes(shapes []*linkedShape, r jsonread.Reader) (possible []*linkedShape) {
	for _, shape := range shapes {
		possible = appendPossibleVariants(possible, shape, r)
	}
	found := nextType(&r)
	return slices.DeleteFunc(possible, func(s *linkedShape) bool {
		isUnion := s.anyOf != nil || s.tag != ""
		return isUnion || !s.types.allows(found)
	})
}

// appendPossibleVariants is like appendWithVariants, but leaves out the variants that the tag of
// r's next value rules out.
func appendPossibleVariants(shapes []*linkedShape, s *linkedShape, r jsonread.Reader) []*linkedShape {
	s = s.notNull()
	if slices.Contains(shapes, s) {
		return shapes
	}
	shapes = append(shapes, s)
	variants := s.anyOf
	if s.tag != "" {
		d := decoder{Reader: r}
		if selected, _ := d.selectVariants(s); selected != nil {
			variants = selected
		}
	}
	for _, variant := range variants {
		shapes = appendPossibleVariants(shapes, variant, r)
	}
	return shapes
}

// declaresBoth reports whether any of objects declares the properties a and b.
func declaresBoth(objects []*linkedShape, a, b []byte) bool {
	return slices.ContainsFunc(objects, func(s *linkedShape) bool { return s.propertyIndex(a) >= 0 && s.propertyIndex(b) >= 0 })
}

// propertyShapes returns a property's shape in each of the objects that keep it.
func propertyShapes(objects []*linkedShape, name []byte) (shapes []*linkedShape) {
	for _, object := range objects {
		if i := object.propertyIndex(name); i >= 0 {
			shapes = append(shapes, object.properties[i].shape)
		} else if object.open || object == anyShape {
			shapes = append(shapes, object.values)
		}
	}
	return shapes
}

func (s *linkedShape) hasPropertyIgnoringCase(name []byte) bool {
	return slices.ContainsFunc(s.properties, func(m linkedProperty) bool { return bytes.EqualFold([]byte(m.name), name) })
}
