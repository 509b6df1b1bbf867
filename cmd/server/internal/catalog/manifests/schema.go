package manifests

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// maxDigits is the maximum decimal precision in the table spec.
const maxDigits = 38

// object is a type or a record field in a schema's JSON. The Avro library's types can't replace it,
// because the library rejects the schemas that need correcting.
type object = map[string]any

func nameOf(node object) string {
	name, _ := node["name"].(string)
	return name
}

func fieldsOf(record object) iter.Seq[object] {
	return func(yield func(object) bool) {
		fields, _ := record["fields"].([]any)
		for _, field := range fields {
			if field, ok := field.(object); ok && !yield(field) {
				return
			}
		}
	}
}

func hasField(record object, name string) bool {
	for field := range fieldsOf(record) {
		if nameOf(field) == name {
			return true
		}
	}
	return false
}

func isList(root object) bool { return hasField(root, "manifest_path") }

// checkSchema rejects an Avro schema under which a few bytes could take excessive time or memory to
// decode. The table spec allows no such schema.
func checkSchema(decoded any) error {
	s := schemaSummary{records: map[string]bool{}}
	s.add(decoded, maxDepth)
	switch {
	case s.hasLongDecimal: // each value would take milliseconds
		return fmt.Errorf("the schema has a decimal of more than %d digits", maxDigits)
	case s.isTooDeep:
		return errors.New("the schema is nested too deeply, or has a non-primitive partition value")
	case slices.ContainsFunc(s.references, func(name string) bool { return s.records[name] }):
		// Each reuse can double the number of values without taking a single byte.
		return errors.New("the schema uses a record type twice")
	}
	return nil
}

// schemaSummary collects what checkSchema needs to know about a schema. All names are unqualified.
type schemaSummary struct {
	records                   map[string]bool
	references                []string
	hasLongDecimal, isTooDeep bool
}

// add visits a type or a record field. levels is the remaining nesting allowed for records, arrays
// and maps.
func (s *schemaSummary) add(node any, levels int) {
	s.isTooDeep = s.isTooDeep || levels < 0
	switch node := node.(type) {
	case string:
		s.references = append(s.references, withoutNamespace(node))
	case []any: // a union, or the fields of a record
		for _, element := range node {
			s.add(element, levels)
		}
	case object:
		s.addObject(node, levels)
	}
}

func (s *schemaSummary) addObject(node object, levels int) {
	precision, _ := node["precision"].(float64)
	scale, _ := node["scale"].(float64)
	s.hasLongDecimal = s.hasLongDecimal || max(precision, scale) > maxDigits

	name := nameOf(node)
	// iceberg-go decodes whatever this field contains, allocating a Go map per record.
	if strings.EqualFold(name, "partition") {
		levels = min(levels, 1)
	}
	if node["fields"] != nil {
		s.records[withoutNamespace(name)] = true
	}
	s.add(node["type"], levels)
	for _, field := range []string{"fields", "items", "values"} {
		if inner := node[field]; inner != nil {
			s.add(inner, levels-1)
		}
	}
}
