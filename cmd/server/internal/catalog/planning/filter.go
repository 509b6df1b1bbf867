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
	// maxFilterSize limits the size of a filter in bytes. Every plan task contains the filter.
	maxFilterSize = 4 << 20
	// maxLiterals limits the literals in a filter. Each counts again for every partition field
	// derived from its column.
	maxLiterals = 1_000_000
)

// filter is a request's parsed filter.
type filter struct {
	root    *expression
	columns *columns
	// comparisons indexes the comparisons in root by column ID.
	comparisons map[int][]*comparison
	literals    int
	// readsAllRows is true if the residual filter must not let the client skip parts of a file.
	readsAllRows bool
}

// countLiterals adds n to the literal count, and returns an error if that exceeds maxLiterals.
func (f *filter) countLiterals(n int) error {
	if f.literals += n; f.literals > maxLiterals {
		return unsupportedError("the filter has more than %d literals, counting those derived for partition fields", maxLiterals)
	}
	return nil
}

// parseFilter parses a request's filter. An empty filter matches all rows.
//
// iceberg-go's parser isn't used because it rounds literals, and supports neither case-insensitive
// column names nor the spec's newer predicates.
func parseFilter(text json.RawMessage, columns *columns, readsAllRows bool) (*filter, error) {
	parsed := &filter{root: alwaysTrue, columns: columns, comparisons: map[int][]*comparison{}, readsAllRows: readsAllRows}
	if len(text) == 0 {
		return parsed, nil
	}
	if len(text) > maxFilterSize {
		return nil, fieldError("filter", "is %d bytes long; the limit is %d. %s", len(text), maxFilterSize, useClientPlanning)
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

// operations maps the spec's predicate types to iceberg-go operations.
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

// parseOther handles a predicate that the residual filter passes through unchanged. If it compares
// a transform with literals, it still gets a comparison, because Spark doesn't apply such a filter
// to rows when it selects whole partitions.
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
	c := &comparison{column: &column{Type: result}, transform: transform, operation: operation}
	if _, err := c.parseLiterals(firstField(predicate, "value", "values")); err == nil {
		e.comparison = c
		f.comparisons[e.source.ID] = append(f.comparisons[e.source.ID], c)
	}
	return e
}

// parseComparison parses a predicate that compares a column with literals, null or NaN. It returns
// nil for unsupported predicates: functions, transforms, comparisons between two columns, and
// literals of a different type.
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

// residualText returns a comparison's JSON for use in a residual filter.
func (f *filter) residualText(c *comparison, kind, name, literals string) []byte {
	const predicate = `{"type":%q,"term":%s%s}`
	if !f.readsAllRows {
		return fmt.Appendf(nil, predicate, kind, rawjson.OfString(name), literals)
	}
	// Java evaluates a transform on rows, but doesn't use it to skip row groups.
	term := fmt.Sprintf(`{"type":"transform","transform":"identity","term":%s}`, rawjson.OfString(name))
	text := fmt.Appendf(nil, predicate, kind, term, literals)
	// Java throws an exception when it looks up null in a set of strings.
	const guarded = `{"type":%q,"left":{"type":%q,"term":%s},"right":%s}`
	switch isString := c.column.Type == (iceberg.StringType{}); {
	case isString && c.operation == iceberg.OpIn:
		return fmt.Appendf(nil, guarded, "and", "not-null", term, text)
	case isString && c.operation == iceberg.OpNotIn:
		return fmt.Appendf(nil, guarded, "or", "is-null", term, text)
	}
	return text
}

// parseLiterals sets c.literals, and returns them as a JSON field for the residual filter, with a
// leading comma. They keep the form in which the client sent them, so that it converts them just as
// it would in client-side planning.
func (c *comparison) parseLiterals(value any) (literalsJSON string, _ error) {
	values, isList := []any{value}, false
	switch c.operation {
	case iceberg.OpIsNull, iceberg.OpNotNull, iceberg.OpIsNan, iceberg.OpNotNan:
		return "", nil
	case iceberg.OpStartsWith, iceberg.OpNotStartsWith:
		if c.column.Type != (iceberg.StringType{}) && c.column.Type != (iceberg.BinaryType{}) {
			return "", fmt.Errorf("%s requires a string, not %s", c.operation, c.column.Type)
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
		texts[i], _ = json.Marshal(value) // can't fail: it was decoded from JSON
		// Java sends these strings but can't read them back. Only doubles get a number instead: for
		// a float column, Java would read it as "above all values".
		if c.column.Type == (iceberg.Float64Type{}) && (value == "Infinity" || value == "-Infinity") {
			texts[i], _ = encodeFloat(float64(l.low.(iceberg.Float64Literal)))
		}
	}
	if isList {
		return `,"values":` + string(rawjson.OfArray(texts)), nil
	}
	return `,"value":` + string(texts[0]), nil
}

// findOperand returns the column that a predicate compares, or nil if the operand isn't a column.
// The spec deprecates the "term" field, but clients still use it.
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

// firstField returns the first non-null value among the named fields of a JSON object.
func firstField(object map[string]any, names ...string) any {
	for _, name := range names {
		if value := object[name]; value != nil {
			return value
		}
	}
	return nil
}

// isComparable reports whether the planner evaluates predicates on columns of type t.
func isComparable(t iceberg.Type) bool {
	switch t.(type) {
	case iceberg.UnknownType, iceberg.GeometryType, iceberg.GeographyType:
		return false
	}
	_, isPrimitive := t.(iceberg.PrimitiveType)
	return isPrimitive
}
