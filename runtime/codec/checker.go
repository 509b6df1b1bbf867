package codec

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/onceberg/onceberg/internal/wire/pattern"
	"github.com/onceberg/onceberg/runtime/internal/gotype"
)

// Checker holds a spec's shapes, compiled for validating requests. It is safe for concurrent use.
type Checker struct {
	linked func() map[string]*linkedShape
	// tolerant replaces linked for the bodies of Iceberg operations.
	tolerant func() map[string]*linkedShape
}

// CheckerFor returns a Checker that compiles the shapes on first use, and panics at that point if a
// Limit is invalid.
func CheckerFor(shapes Shapes) *Checker {
	return &Checker{
		linked: sync.OnceValue(shapes.link),
		tolerant: sync.OnceValue(func() map[string]*linkedShape {
			linked := shapes.tolerant().link()
			for _, shape := range linked {
				shape.plainIntegers = true
			}
			return linked
		}),
	}
}

// KeyCheck returns a function for runtime.Operation.CheckKey that accepts keys matching the named
// shape.
func (c *Checker) KeyCheck(shape string) func(key string) error {
	return func(key string) error {
		if err := new(validator).checkTexts([]string{key}, c.shape(shape)); err != nil {
			return err
		}
		return nil
	}
}

// shape returns the named shape, or nil.
func (c *Checker) shape(name string) *linkedShape { return c.linked()[name] }

// linkedShape is a Shape with pointers instead of names. A nil pointer allows any value.
type linkedShape struct {
	types                 JSONType
	properties            []linkedProperty // required properties first
	names                 gotype.Names     // of properties
	required              int              // the number of required properties
	items, values, nullOr *linkedShape
	tuple                 []*linkedShape
	plain                 plainValues
	open, closed          bool
	hasLevels             bool // see isSchemaOfLevels
	readOnly              map[string]string
	// plainIntegers rejects 2.0 as an integer. Iceberg's raw JSON may become table metadata, which
	// Java couldn't read then.
	plainIntegers bool
	// rejectsRepeats is true if any shape has constraints. Two valid objects for one property
	// would be merged, possibly into one that violates them.
	rejectsRepeats bool

	limits                  []limitCheck
	enums                   []limitCheck      // the enum limits only
	patterns                []*pattern.Linear // checked last, so that maxLength bounds their cost
	rereads                 bool              // a limit reads the content of an array or object
	isCostly                bool              // it may apply a costly pattern, at any depth
	maxItems, maxProperties *maxSize
	constraints             *linkedConstraints

	// A union with a discriminator has a tag, but no anyOf.
	anyOf  []*linkedShape
	tag    string
	tagged map[string][]*linkedShape
	// eitherOr is as in Shape.
	eitherOr map[string]*linkedShape
	// allTagged lists the variants in tagged, sorted by tag.
	allTagged []*linkedShape
	// tagTypes are the JSON types that the variants declare for the tag.
	tagTypes JSONType
}

type linkedProperty struct {
	name      string
	shape     *linkedShape
	writeOnly bool
}

// anyShape allows any value.
var anyShape = &linkedShape{plain: Shape{}.plainValues()}

func (s *linkedShape) orAny() *linkedShape {
	if s == nil {
		return anyShape
	}
	return s
}

// notNull returns the shape of the non-null values.
func (s *linkedShape) notNull() *linkedShape { return cmp.Or(s.orAny().nullOr, s.orAny()) }

// allVariants returns the variants of a union with or without a discriminator, in a fixed order.
func (s *linkedShape) allVariants() []*linkedShape {
	if s.anyOf != nil {
		return s.anyOf
	}
	return s.allTagged
}

func (s *linkedShape) hasLimits() bool { return s.limits != nil || s.patterns != nil }

func (s *linkedShape) allowsNull() bool { return s.nullOr != nil || s.types.allows(JSONNull) }

// element returns the shape of an array's element.
func (s *linkedShape) element(index int) *linkedShape {
	if s.tuple == nil {
		return s.items
	}
	return s.tuple[min(index, len(s.tuple)-1)]
}

// propertyIndex returns the index of a property, or -1.
func (s *linkedShape) propertyIndex(name []byte) int { return s.names.Index(name) }

func (s Shapes) link() map[string]*linkedShape {
	linked := make(map[string]*linkedShape, len(s))
	hasConstraints := false
	for name, shape := range s {
		linked[name] = new(linkedShape)
		hasConstraints = hasConstraints || shape.Constraints != nil
	}
	for name, shape := range s {
		*linked[name] = shape.link(linked)
		linked[name].hasLevels = isSchemaOfLevels(name)
		linked[name].rejectsRepeats = hasConstraints
		if shape.Constraints != nil {
			linked[name].constraints = shape.Constraints.link(linked[name], linked)
		}
	}
	for _, shape := range linked {
		shape.setTagTypes()
	}
	for isChanged := true; isChanged; { // shapes may be recursive
		isChanged = false
		for _, shape := range linked {
			if !shape.isCostly && slices.ContainsFunc(shape.children(), func(s *linkedShape) bool { return s.orAny().isCostly }) {
				shape.isCostly, isChanged = true, true
			}
		}
	}
	return linked
}

// children returns the shapes that s refers to. Some may be nil.
func (s *linkedShape) children() []*linkedShape {
	shapes := slices.Concat([]*linkedShape{s.items, s.values, s.nullOr}, s.tuple, s.allVariants())
	for _, property := range s.properties {
		shapes = append(shapes, property.shape)
	}
	if cs := s.constraints; cs != nil {
		shapes = append(shapes, cs.names, cs.others)
		for _, pair := range cs.patterns {
			shapes = append(shapes, pair[:]...)
		}
		for _, c := range cs.conditions {
			shapes = slices.Concat(shapes, c.then.orAny().anyOf, c.otherwise.orAny().anyOf)
		}
	}
	return shapes
}

// setTagTypes computes tagTypes once all shapes are linked. A tag with no declared type is a
// string.
func (s *linkedShape) setTagTypes() {
	for _, variants := range s.tagged {
		for _, variant := range variants {
			s.tagTypes |= new(validator).fieldShape(variant.notNull(), nil, s.tag, maxFormUnions).orAny().types
		}
	}
	s.tagTypes = cmp.Or(s.tagTypes&scalarTypes, JSONString)
}

func (s Shape) link(linked map[string]*linkedShape) linkedShape {
	list := func(names ...string) (shapes []*linkedShape) {
		for _, name := range names {
			shapes = append(shapes, linked[name].orAny())
		}
		return shapes
	}
	l := linkedShape{
		types: s.Types, items: linked[s.Items], values: linked[s.Values], nullOr: linked[s.NullOr], open: s.Open, closed: s.Closed,
		anyOf: list(s.AnyOf...), tuple: list(s.Tuple...), tag: s.Tag, tagged: map[string][]*linkedShape{}, readOnly: s.ReadOnly,
	}
	l.plain = s.plainValues()
	l.eitherOr = make(map[string]*linkedShape, len(s.EitherOr))
	for property, name := range s.EitherOr {
		l.eitherOr[property] = linked[name]
	}
	addProperties := func(names []string) {
		for _, name := range names {
			shape, declared := s.Members[name]
			if !declared {
				shape = s.Values
			}
			if l.propertyIndex([]byte(name)) < 0 {
				l.properties = append(l.properties, linkedProperty{name, linked[shape], slices.Contains(s.WriteOnly, name)})
				l.names.Add(name)
			}
		}
	}
	addProperties(s.Required)
	l.required = len(l.properties)
	addProperties(slices.Sorted(maps.Keys(s.Members)))
	for value, names := range s.Tagged {
		l.tagged[value] = list(names...)
	}
	for value, name := range s.Variants {
		l.tag = s.Discriminator
		l.tagged[value] = list(name)
	}
	for _, value := range slices.Sorted(maps.Keys(l.tagged)) {
		l.allTagged = append(l.allTagged, l.tagged[value]...)
	}
	for _, limit := range s.Limits {
		l.addLimit(limit)
	}
	return l
}
