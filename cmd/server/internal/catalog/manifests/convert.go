package manifests

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/avro"
)

// correctSchema checks a file's schema and returns one that iceberg-go reads correctly. The
// converter is nil unless the records must change too. A schema that needs no correction keeps its
// text, because javaFixedField depends on the order of its keys.
func correctSchema(schema []byte, formatVersion string) ([]byte, *converter, error) {
	var decoded any
	if err := json.Unmarshal(schema, &decoded); err != nil {
		return nil, nil, errBroken
	}
	root, isObject := decoded.(object)
	isRenamed := isObject && correctNames(root)
	if err := checkSchema(decoded); err != nil {
		return nil, nil, err
	}
	unions, err := findNullable(root, formatVersion)
	if err != nil || !isRenamed && len(unions) == 0 {
		return schema, nil, err
	}
	written, _ := json.Marshal(root) // never fails for decoded JSON
	if len(unions) == 0 {
		return written, nil, nil
	}

	for _, union := range unions {
		union.parent[union.key] = union.branch
	}
	corrected, _ := json.Marshal(root)
	c, err := newConverter(written, corrected)
	return corrected, c, err
}

// converter re-encodes records for a schema whose required fields are no longer unions. That only
// removes bytes, so it works in place and needs no extra memory.
type converter struct {
	// counter walks the records, enforcing its limits, and calls back for each change.
	counter *itemCounter
	// required maps the unions to remove to the names of their fields.
	required map[*avro.SchemaNode]string
	// out is the converted start of the block, and pending is the rest of it.
	out, pending []byte
}

func newConverter(written, corrected []byte) (*converter, error) {
	source, err := newItemCounter(written)
	if err != nil {
		return nil, err
	}
	target, err := avro.Parse(string(corrected))
	if err != nil {
		return nil, err
	}
	c := &converter{counter: source, required: map[*avro.SchemaNode]string{}}
	c.addRequired(source.root, target.Root(), "")
	source.converter = c
	return c, nil
}

// addRequired records the unions in source that target lacks. The types are otherwise the same.
func (c *converter) addRequired(source, target *avro.SchemaNode, field string) {
	if source.Type == "union" && target.Type != "union" {
		c.required[source] = field
		nonNull := slices.IndexFunc(source.Branches, func(b avro.SchemaNode) bool { return b.Type != "null" })
		source = &source.Branches[nonNull]
	}
	for i := range source.Branches {
		c.addRequired(&source.Branches[i], &target.Branches[i], field)
	}
	for i := range source.Fields {
		c.addRequired(&source.Fields[i].Type, &target.Fields[i].Type, source.Fields[i].Name)
	}
	if source.Items != nil {
		c.addRequired(source.Items, target.Items, field)
	}
}

// convert returns the re-encoded block, overwriting the original.
func (c *converter) convert(block []byte) ([]byte, error) {
	c.out, c.pending = block[:0], block
	_, _, err := c.counter.count(block)
	return append(c.out, c.pending...), err
}

// removeIndex removes a union's branch index, which begins at start, if its field is required.
func (c *converter) removeIndex(union *avro.SchemaNode, branch int64, start []byte) error {
	field, isRequired := c.required[union]
	if !isRequired {
		return nil
	}
	c.replace(start, nil)
	if union.Branches[branch].Type != "null" {
		return nil
	}
	if other := &union.Branches[1-branch]; field == "partition" && other.Type == "record" && len(other.Fields) == 0 {
		return nil // like null, an empty record takes no bytes
	}
	return fmt.Errorf("required field %s contains null", field)
}

// replace replaces the bytes that the counter has read since start. with must not be longer.
func (c *converter) replace(start, with []byte) {
	unchanged := c.pending[:len(c.pending)-len(start)]
	c.out = append(c.out, unchanged...)
	c.out = append(c.out, with...)
	c.pending = c.counter.rest
}
