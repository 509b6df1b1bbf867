package codec

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/internal/wire/pattern"
)

// Constraints holds the checks of a Shape that need another pass over the value.
type Constraints struct {
	// Names is the shape of property names.
	Names string
	// Patterns pairs a shape of property names with the shape of those properties' values.
	Patterns [][2]string
	// Others is the shape of properties that are in neither Members nor Patterns.
	Others     string
	Conditions []Condition
	// Compile compiles the conditions. It gets the checks for string formats, and a function that
	// tells whether the null property at a path counts as absent.
	Compile func(schema string, formats map[string]func(string) bool, isAbsent absenceCheck) schemaCheck
}

// Condition applies a JSON Schema to a value. If Problem is set, the value must match the schema.
// Otherwise it must match the shape Then if it does, and Else if it doesn't.
type Condition struct{ Schema, Problem, Then, Else string }

// absenceCheck reports whether a null is possibly or certainly an absent property. Elements have
// the empty name in the path.
type absenceCheck = func(path []string) (possibly, certainly bool)

// schemaCheck reports whether text matches a schema, or describes a limit that it exceeds. It adds
// its work to the steps that the request has taken before, and to patterns.
type schemaCheck = func(text []byte, requestSize, before int, patterns *pattern.Spent) (matches bool, limit string, after int)

type linkedConstraints struct {
	names, others *linkedShape
	patterns      [][2]*linkedShape
	conditions    []linkedCondition
}

type linkedCondition struct {
	check           schemaCheck
	problem         string
	then, otherwise *linkedShape // unions of one variant, because their results are cached
}

// link links the constraints of s.
func (cs *Constraints) link(s *linkedShape, linked map[string]*linkedShape) *linkedConstraints {
	l := &linkedConstraints{names: linked[cs.Names], others: linked[cs.Others]}
	for _, pair := range cs.Patterns {
		l.patterns = append(l.patterns, [2]*linkedShape{linked[pair[0]], linked[pair[1]]})
	}
	branch := func(name string) *linkedShape {
		if linked[name] == nil {
			return nil
		}
		return &linkedShape{anyOf: []*linkedShape{linked[name]}}
	}
	for _, c := range cs.Conditions {
		isAbsent := func(path []string) (possibly, certainly bool) {
			possibly, certainly = s.isAbsent(path)
			return possibly && c.Problem != "", certainly // leniency could select the wrong branch
		}
		s.isCostly = s.isCostly || strings.Contains(c.Schema, `"pattern`) // or patternProperties
		matches := cs.Compile(c.Schema, formats, isAbsent)
		l.conditions = append(l.conditions, linkedCondition{matches, c.Problem, branch(c.Then), branch(c.Else)})
	}
	return l
}

// isAbsent is the absenceCheck of s. An optional property is possibly absent, and certainly so if
// it isn't nullable.
func (s *linkedShape) isAbsent(path []string) (possibly, certainly bool) {
	s = s.notNull()
	i := s.propertyIndex([]byte(path[0]))
	switch {
	case len(path) > 1 && i >= 0:
		return s.properties[i].shape.isAbsent(path[1:])
	case len(path) > 1:
		return cmp.Or(s.values, s.items).isAbsent(path[1:])
	case i < 0:
		return !s.open, false
	}
	isOptional := i >= s.required
	return isOptional, isOptional && !s.properties[i].shape.orAny().allowsNull()
}

// checkConstraints checks the value that the decoder has just read from offset.
func (d *decoder) checkConstraints(s *linkedShape, found JSONType, offset int) *shapeError {
	end := d.Reader
	before := d.score
	start := end
	start.Advance(offset - end.Offset())
	defer func() { d.Reader, d.score = end, before }()

	cs := s.constraints
	if found == JSONObject && (cs.names != nil || cs.others != nil || cs.patterns != nil) {
		d.returnTo(start)
		for more := d.Open('}'); more; more = d.More('}') {
			if err := d.checkProperty(s); err != nil {
				return err
			}
		}
	}
	for _, c := range cs.conditions {
		if err := d.checkCondition(c, found, start); err != nil {
			return err
		}
	}
	return nil
}

// checkProperty reads a property and checks it against the constraints of s.
func (d *decoder) checkProperty(s *linkedShape) *shapeError {
	atName := d.Reader
	name := string(d.Name())
	atValue := d.Reader
	if err := d.checkName(s.constraints.names, atName); err != nil {
		err.problem = "has a name that " + err.problem
		return err.within(name)
	}
	var shapes []*linkedShape
	for _, pair := range s.constraints.patterns {
		if err := d.checkName(pair[0], atName); err == nil {
			shapes = append(shapes, pair[1])
		} else if err.isTooLarge {
			return err.within(name)
		}
	}
	if shapes == nil && s.propertyIndex([]byte(name)) < 0 {
		shapes = append(shapes, s.constraints.others)
	}
	if shapes == nil {
		d.skip()
	}
	for _, shape := range shapes {
		d.returnTo(atValue)
		if err := d.readValue(shape, nil, reflect.Value{}, false); err != nil {
			return err.within(name)
		}
	}
	return nil
}

// checkName checks an earlier property name. It doesn't count as rereading, because an object may
// have many patterns.
func (d *decoder) checkName(s *linkedShape, atName jsonread.Reader) *shapeError {
	current, budget := d.Reader, d.rereadBudget
	d.Reader = atName
	err := d.readValue(s, nil, reflect.Value{}, false)
	d.Reader, d.rereadBudget = current, budget
	return err
}

// checkCondition checks the value between start and the decoder's position.
func (d *decoder) checkCondition(c linkedCondition, found JSONType, start jsonread.Reader) *shapeError {
	patterns := d.patterns // a pointer into d would move every decoder to the heap
	matches, limit, steps := c.check(d.Since(start.Offset()), d.Offset()+d.Remaining(), d.schemaSteps, &patterns)
	d.schemaSteps, d.patterns = steps, patterns
	branch := c.otherwise
	switch {
	case limit != "":
		return &shapeError{problem: "is too large or complex to validate: " + limit, isTooLarge: true}
	case matches:
		branch = c.then
	case c.problem != "":
		return &shapeError{problem: c.problem}
	}
	if branch == nil {
		return nil
	}
	d.returnTo(start)
	d.unionDepth++
	defer func() { d.unionDepth-- }()
	return d.checkUnionOnce(branch, found)
}

// constrainedShape is like fieldShape for a property whose type only the constraints declare.
func (v *validator) constrainedShape(cs *linkedConstraints, name string, depth int) *linkedShape {
	if cs == nil || depth == 0 {
		return nil
	}
	if i := slices.IndexFunc(cs.patterns, func(p [2]*linkedShape) bool { return v.check(quote(name), p[0]) == nil }); i >= 0 {
		return cs.patterns[i][1]
	}
	for _, c := range cs.conditions {
		shape := cmp.Or(v.fieldShape(c.then.orAny(), nil, name, depth), v.fieldShape(c.otherwise.orAny(), nil, name, depth))
		if shape != nil {
			return shape
		}
	}
	return cs.others
}
