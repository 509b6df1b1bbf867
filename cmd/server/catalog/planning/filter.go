package planning

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

const (
	// maxFilterDepth limits the nesting of a filter.
	maxFilterDepth = 1000
	// maxFilterSize limits the length of a filter in bytes. Each plan task contains the filter.
	maxFilterSize = 4 << 20
	// maxLiterals limits the literals of a filter. A literal counts again for each partition field of its column.
	maxLiterals = 1_000_000
)

// filter is a parsed filter of a request.
type filter struct {
	root    *expression
	columns *columns
	// comparisons has the comparisons in root by the ID of their column.
	comparisons map[int][]*comparison
	literals    int
	// readsAllRows is true if the residual filter must not let the client skip parts of a file.
	readsAllRows bool
}

// countLiterals returns an error if the filter has too many literals with n further ones.
func (f *filter) countLiterals(n int) error {
	if f.literals += n; f.literals > maxLiterals {
		return unsupportedError("the filter has more than %d literals, with those for partition fields", maxLiterals)
	}
	return nil
}

// parseFilter parses the filter of a request. An empty filter matches all rows.
//
// It replaces iceberg-go's parser, which rounds literals, and supports neither case-insensitive column names nor the
// newer predicates of the spec.
func parseFilter(text json.RawMessage, columns *columns, readsAllRows bool) (*filter, error) {
	parsed := &filter{root: alwaysTrue, columns: columns, comparisons: map[int][]*comparison{}, readsAllRows: readsAllRows}
	if len(text) == 0 {
		return parsed, nil
	}
	if len(text) > maxFilterSize {
		return nil, fieldError("filter", "has %d bytes; the limit is %d. %s", len(text), maxFilterSize, useClientPlanning)
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var predicate any
	err := decoder.Decode(&predicate)
	if err == nil {
		parsed.root, err = parsed.parseExpression(predicate, 0)
	}
	if fault.Is(err, fault.Unsupported) {
		return nil, fieldError("filter", "%w. %s", err, useClientPlanning)
	}
	if err != nil {
		return nil, fieldError("filter", "%w", err)
	}
	return parsed, nil
}

// operations has iceberg-go's operation for each type of predicate in the spec.
var operations = map[string]iceberg.Operation{
	"is-null": iceberg.OpIsNull, "not-null": iceberg.OpNotNull, "is-nan": iceberg.OpIsNan, "not-nan": iceberg.OpNotNan,
	"lt": iceberg.OpLT, "lt-eq": iceberg.OpLTEQ, "gt": iceberg.OpGT, "gt-eq": iceberg.OpGTEQ,
	"eq": iceberg.OpEQ, "not-eq": iceberg.OpNEQ, "in": iceberg.OpIn, "not-in": iceberg.OpNotIn,
	"starts-with": iceberg.OpStartsWith, "not-starts-with": iceberg.OpNotStartsWith,
}

func (f *filter) parseExpression(value any, depth int) (*expression, error) {
	if depth > maxFilterDepth {
		return nil, fmt.Errorf("is nested more than %d levels deep", maxFilterDepth)
	}
	predicate, isObject := value.(map[string]any)
	kind, _ := predicate["type"].(string)
	switch {
	case value == true, kind == "true", kind == "literal" && predicate["value"] == true:
		return alwaysTrue, nil
	case value == false, kind == "false", kind == "literal" && predicate["value"] == false:
		return alwaysFalse, nil
	case !isObject:
		return nil, fmt.Errorf("expected a predicate, got %s", truncatedJSON(value))
	case kind == "not":
		child, err := f.parseExpression(predicate["child"], depth+1)
		return negate(child), err
	case kind == "and", kind == "or":
		left, err := f.parseExpression(predicate["left"], depth+1)
		if err != nil {
			return nil, err
		}
		right, err := f.parseExpression(predicate["right"], depth+1)
		return combine(kind, left, right), err
	}
	values := firstField(predicate, "value", "values", "right")
	if object, ok := values.(map[string]any); ok {
		values = firstField(object, "value", "values")
	}
	list, _ := values.([]any)
	if err := f.countLiterals(len(list)); err != nil {
		return nil, err
	}
	parsed, err := f.parseComparison(kind, predicate)
	if parsed != nil || err != nil {
		return parsed, err
	}
	parsed = f.parseOther(operations[kind], predicate)
	parsed.text, err = json.Marshal(predicate)
	return parsed, err
}

// parseOther converts a predicate that the residual filter repeats unchanged. It has a comparison if it compares a transform
// with literals: Spark does not apply such a filter to rows if it selects whole partitions.
func (f *filter) parseOther(operation iceberg.Operation, predicate map[string]any) *expression {
	e := new(expression)
	term, _ := predicate["term"].(map[string]any)
	if term["type"] != "transform" {
		e.source, _ = f.columns.findOperand(predicate)
		return e
	}
	e.source, _ = f.columns.findOperand(term)
	name, _ := term["transform"].(string)
	transform, err := iceberg.ParseTransform(name)
	if e.transformed = name != "identity"; err != nil || e.source == nil {
		return e
	}
	result := resultType(iceberg.PartitionField{SourceIDs: []int{e.source.ID}, Transform: transform}, f.columns.schema)
	if result == nil {
		return e
	}
	c := &comparison{column: &column{NestedField: iceberg.NestedField{Type: result}}, transform: transform, operation: operation}
	if _, err := c.parseLiterals(firstField(predicate, "value", "values")); err == nil {
		e.comparison = c
		f.comparisons[e.source.ID] = append(f.comparisons[e.source.ID], c)
	}
	return e
}

// parseComparison converts a predicate that compares a column with literals, or with null or NaN. It returns nil for
// unsupported predicates: functions, transforms, comparisons of two columns, and literals of another type.
func (f *filter) parseComparison(kind string, predicate map[string]any) (*expression, error) {
	operation, known := operations[kind]
	if !known {
		return nil, fmt.Errorf("unknown type %s", truncatedJSON(predicate["type"]))
	}
	field, err := f.columns.findOperand(predicate)
	if err != nil || field == nil || f.columns.comparable[field.ID] == nil {
		return nil, err
	}
	value := firstField(predicate, "value", "values", "right")
	if object, ok := value.(map[string]any); ok {
		dataType := object["data-type"]
		isLiteral := object["type"] == "literal" || object["type"] == "literals"
		if !isLiteral || dataType != nil && dataType != field.Type.String() {
			return nil, nil
		}
		value = firstField(object, "value", "values")
	}
	c, name := &comparison{column: f.columns.comparable[field.ID], operation: operation}, f.columns.fullName(field)
	literalsJSON, err := c.parseLiterals(value)
	if err != nil {
		return nil, fmt.Errorf("column %q: %w", name, err)
	}
	c.matching, c.failing = newCondition(operation, c.literals), newCondition(operation.Negate(), c.literals)
	f.comparisons[field.ID] = append(f.comparisons[field.ID], c)
	return &expression{comparison: c, source: field, text: f.residualText(c, kind, name, literalsJSON)}, nil
}

// residualText returns the JSON of a comparison in a residual filter.
func (f *filter) residualText(c *comparison, kind, name, literals string) []byte {
	const predicate = `{"type":%q,"term":%s%s}`
	if !f.readsAllRows {
		return fmt.Appendf(nil, predicate, kind, rawjson.OfString(name), literals)
	}
	// Java evaluates a transform for rows, but does not skip row groups by it.
	term := fmt.Sprintf(`{"type":"transform","transform":"identity","term":%s}`, rawjson.OfString(name))
	text := fmt.Appendf(nil, predicate, kind, term, literals)
	// Java throws an exception if it looks for null in a set of strings.
	const guarded = `{"type":%q,"left":{"type":%q,"term":%s},"right":%s}`
	switch isString := c.column.Type == (iceberg.StringType{}); {
	case isString && c.operation == iceberg.OpIn:
		return fmt.Appendf(nil, guarded, "and", "not-null", term, text)
	case isString && c.operation == iceberg.OpNotIn:
		return fmt.Appendf(nil, guarded, "or", "is-null", term, text)
	}
	return text
}

// parseLiterals sets the literals of the comparison. It returns them as a member of the residual filter, after a comma.
// They keep the form in which the client sent them, so that it converts them as it does without the server.
func (c *comparison) parseLiterals(value any) (literalsJSON string, _ error) {
	values, isList := []any{value}, false
	switch c.operation {
	case iceberg.OpIsNull, iceberg.OpNotNull, iceberg.OpIsNan, iceberg.OpNotNan:
		return "", nil
	case iceberg.OpStartsWith, iceberg.OpNotStartsWith:
		if c.column.Type != (iceberg.StringType{}) && c.column.Type != (iceberg.BinaryType{}) {
			return "", fmt.Errorf("%s needs a string, not %s", c.operation, c.column.Type)
		}
	case iceberg.OpIn, iceberg.OpNotIn:
		if values, isList = value.([]any); !isList {
			return "", fmt.Errorf("expected a list of literals, got %s", truncatedJSON(value))
		}
	}
	texts := make([]rawjson.Value, len(values))
	for i, value := range values {
		l, err := parseLiteral(value, c.column.Type)
		if err != nil {
			return "", err
		}
		c.literals = append(c.literals, l)
		texts[i], _ = json.Marshal(value) // it was decoded from JSON
		// Java sends these strings, but does not read them. For a float column it would read the number as "above all values".
		if c.column.Type == (iceberg.Float64Type{}) && (value == "Infinity" || value == "-Infinity") {
			texts[i], _ = encodeFloat(float64(l.low.(iceberg.Float64Literal)))
		}
	}
	if isList {
		return `,"values":` + string(rawjson.OfArray(texts)), nil
	}
	return `,"value":` + string(texts[0]), nil
}

// findOperand returns the column that a predicate compares, or nil if the operand is not a column. The spec has
// deprecated the member "term", but clients still use it.
func (c *columns) findOperand(predicate map[string]any) (*iceberg.NestedField, error) {
	if name, ok := predicate["term"].(string); ok {
		return c.find(name)
	}
	operand := firstField(predicate, "term", "child", "left")
	if operand == nil {
		return nil, errors.New("a predicate has no operand")
	}
	reference, _ := operand.(map[string]any)
	if reference["type"] != "reference" {
		return nil, nil
	}
	if number, ok := reference["id"].(json.Number); ok {
		id, err := number.Int64()
		if column, found := c.schema.FindFieldByID(int(id)); found && err == nil {
			return &column, nil
		}
		return nil, fmt.Errorf("column %s does not exist in schema %d", number, c.schema.ID)
	}
	name, _ := firstField(reference, "name", "term").(string)
	return c.find(name)
}

// firstField returns the first value that is not null among the named members of a JSON object.
func firstField(object map[string]any, names ...string) any {
	for _, name := range names {
		if value := object[name]; value != nil {
			return value
		}
	}
	return nil
}

// isComparable reports whether the planner evaluates predicates about columns of a type.
func isComparable(t iceberg.Type) bool {
	switch t.(type) {
	case iceberg.UnknownType, iceberg.GeometryType, iceberg.GeographyType:
		return false
	}
	_, isPrimitive := t.(iceberg.PrimitiveType)
	return isPrimitive
}
