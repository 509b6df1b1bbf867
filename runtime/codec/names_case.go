package codec

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// ownNameDepth is how many levels of objects are searched for names in the body of an application's
// own operation, where any declared property may name its object. Iceberg's bodies keep their names
// that high, and deeper objects tend to be data.
const ownNameDepth = 2

// findOtherCase reads a value and reports a declared property that is repeated in another letter
// case. encoding/json would decode both copies into one field, while handlers use only the declared
// spelling. The value matches one of shapes, and arrays don't count toward depth.
func findOtherCase(r *jsonread.Reader, shapes []*linkedShape, depth int) *shapeError {
	found := r.Peek()
	if depth == 0 || found != '{' && found != '[' {
		r.Value()
		return nil
	}
	variants := possibleShapes(shapes, *r)
	if found == '[' {
		var items []*linkedShape
		for _, array := range variants {
			items = append(items, array.items)
		}
		return findInElements(r, func(r *jsonread.Reader) *shapeError { return findOtherCase(r, items, depth) })
	}

	hasArbitraryNames := slices.ContainsFunc(variants, func(s *linkedShape) bool { return s.open || s == anyShape })
	var seen []string // only spellings of declared properties, so that the schema bounds its size
	return findInProperties(r, func(name []byte) *shapeError {
		isDeclared := slices.ContainsFunc(variants, func(s *linkedShape) bool { return s.hasPropertyIgnoringCase(name) })
		if isDeclared && !hasArbitraryNames && !slices.Contains(seen, string(name)) {
			for _, other := range seen {
				if strings.EqualFold(other, string(name)) && !declaresBoth(variants, name, []byte(other)) {
					return &shapeError{problem: "repeats the field " + other}
				}
			}
			seen = append(seen, string(name))
		}
		return findOtherCase(r, propertyShapes(variants, name), depth-1)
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
