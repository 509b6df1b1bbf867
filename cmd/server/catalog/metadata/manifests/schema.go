package manifests

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// maxDigits is the maximum number of digits of a decimal in the table spec.
const maxDigits = 38

// checkSchema returns an error for an Avro schema with which a few bytes could take very much time or memory. The table spec
// allows none of these schemas.
func checkSchema(schema []byte) error {
	var decoded any
	if err := json.Unmarshal(schema, &decoded); err != nil {
		return errBroken
	}
	s := schemaSummary{records: map[string]bool{}}
	s.add(decoded, maxDepth)
	switch {
	case s.hasLongDecimal: // each value would take milliseconds
		return fmt.Errorf("the schema has a decimal of more than %d digits", maxDigits)
	case s.isTooDeep:
		return errors.New("the schema has too many levels, or a partition value that is not primitive")
	case slices.ContainsFunc(s.references, func(name string) bool { return s.records[name] }):
		// Each such record can double the number of values, and none of them needs a byte.
		return errors.New("the schema uses a record type twice")
	}
	return nil
}

// schemaSummary has the properties of a schema that checkSchema needs. All names are without their namespace.
type schemaSummary struct {
	records                   map[string]bool
	references                []string
	hasLongDecimal, isTooDeep bool
}

// add visits a type, or a field of a record. The type may have the given number of levels of records, arrays and maps.
func (s *schemaSummary) add(node any, levels int) {
	s.isTooDeep = s.isTooDeep || levels < 0
	switch node := node.(type) {
	case string:
		s.references = append(s.references, withoutNamespace(node))
	case []any: // a union, or the fields of a record
		for _, element := range node {
			s.add(element, levels)
		}
	case map[string]any:
		s.addObject(node, levels)
	}
}

func (s *schemaSummary) addObject(node map[string]any, levels int) {
	precision, _ := node["precision"].(float64)
	scale, _ := node["scale"].(float64)
	s.hasLongDecimal = s.hasLongDecimal || max(precision, scale) > maxDigits

	name, _ := node["name"].(string)
	if strings.EqualFold(name, "partition") { // iceberg-go decodes whatever this field contains, with a Go map for each record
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
