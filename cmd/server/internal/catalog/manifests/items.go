package manifests

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/avro"
)

const (
	// itemSize is the estimated size in memory of one decoded array or map item, such as a column's
	// lower bound. In the file, an item can be as small as one byte.
	itemSize = 64
	// maxItems limits the items in one record. A data file has up to six per column.
	maxItems = 1_000_000
	// maxDepth limits the nesting of values. Real manifests have fewer than ten levels.
	maxDepth = 100
	// stepsPerByte bounds the time spent on a schema with many zero-length fields.
	stepsPerByte = 16
)

// complexTypes lists type names that Avro allows, but whose references would be indistinguishable
// from definitions.
var complexTypes = []string{"record", "error", "enum", "fixed", "union", "array", "map"}

// itemCounter counts the array and map items in Avro blocks before a decoder allocates memory for
// them.
type itemCounter struct {
	root *avro.SchemaNode
	// named holds the record, enum and fixed types, by unqualified name.
	named map[string]*avro.SchemaNode
	// converter is nil unless the blocks are being re-encoded.
	converter *converter

	rest         []byte
	items, steps int64
	err          error
}

// newItemCounter returns a counter for the blocks of one file with the given schema.
func newItemCounter(schema []byte) (*itemCounter, error) {
	parsed, err := avro.Parse(string(schema))
	if err != nil {
		return nil, err
	}
	c := &itemCounter{root: parsed.Root(), named: map[string]*avro.SchemaNode{}, steps: maxItems}
	c.addNames(c.root)
	return c, c.err
}

func withoutNamespace(name string) string { return name[strings.LastIndex(name, ".")+1:] }

func (c *itemCounter) addNames(node *avro.SchemaNode) {
	if node == nil {
		return
	}
	switch node.Type {
	case "record", "error", "enum", "fixed":
		name := withoutNamespace(node.Name)
		other := c.named[name]
		isSameFixed := other != nil && other.Type == "fixed" && node.Type == "fixed" && other.Size == node.Size
		if other != nil && !isSameFixed || slices.Contains(complexTypes, name) {
			c.err = fmt.Errorf("the schema has an ambiguous type name: %.100q", name)
		}
		c.named[name] = node
		for i := range node.Fields {
			c.addNames(&node.Fields[i].Type)
		}
	case "union":
		for i := range node.Branches {
			c.addNames(&node.Branches[i])
		}
	case "array":
		c.addNames(node.Items)
	case "map":
		c.addNames(node.Values)
	}
}

// count returns the total number of items in a block, and the most in any one record.
func (c *itemCounter) count(block []byte) (all, largest int64, _ error) {
	c.rest = block
	c.steps += stepsPerByte * int64(len(block))
	for len(c.rest) > 0 && c.err == nil {
		c.items = 0
		c.skip(c.root, 0)
		all, largest = all+c.items, max(largest, c.items)
	}
	return all, largest, c.err
}

// skip moves past one value.
func (c *itemCounter) skip(node *avro.SchemaNode, depth int) {
	if c.steps--; c.steps < 0 || depth > maxDepth {
		c.fail(errors.New("the schema has too many fields or is nested too deeply"))
	}
	if c.err != nil {
		return
	}
	switch node.Type {
	case "null":
	case "boolean":
		c.skipBytes(1)
	case "int", "long", "enum":
		c.readLong()
	case "float":
		c.skipBytes(4)
	case "double":
		c.skipBytes(8)
	case "fixed":
		c.skipBytes(int64(node.Size))
	case "bytes", "string":
		c.skipBytes(c.readLong())
	case "record", "error":
		for i := range node.Fields {
			c.skip(&node.Fields[i].Type, depth+1)
		}
	case "array", "map":
		c.skipItems(node, depth+1)
	case "union":
		c.skipUnion(node, depth+1)
	default:
		if named := c.named[withoutNamespace(node.Type)]; named != nil {
			c.skip(named, depth+1)
		} else {
			c.fail(errBroken)
		}
	}
}

func (c *itemCounter) skipUnion(node *avro.SchemaNode, depth int) {
	start := c.rest
	branch := c.readLong()
	if branch < 0 || branch >= int64(len(node.Branches)) {
		c.fail(errBroken)
		return
	}
	if c.converter != nil {
		c.fail(c.converter.removeIndex(node, branch, start))
	}
	c.skip(&node.Branches[branch], depth)
}

// skipItems moves past an array or a map.
func (c *itemCounter) skipItems(node *avro.SchemaNode, depth int) {
	for c.err == nil {
		start := c.rest
		count := c.readLong()
		if count == 0 {
			return
		}
		hasSize, restAfterItems := count < 0, int64(0)
		if hasSize {
			size := c.readLong()
			count, restAfterItems = -count, int64(len(c.rest))-size
		}
		if count < 0 || count > maxItems-c.items {
			c.fail(&LimitError{maxItems, "list items in a record"})
			return
		}
		if hasSize && c.converter != nil { // the items may shrink, so omit their size
			c.converter.replace(start, binary.AppendVarint(nil, count))
		}
		for c.items += count; count > 0 && c.err == nil; count-- {
			if node.Type == "map" {
				c.skipBytes(c.readLong())
				c.skip(node.Values, depth)
			} else {
				c.skip(node.Items, depth)
			}
		}
		// A decoder that skips by the declared size would otherwise see different values.
		if hasSize && restAfterItems != int64(len(c.rest)) {
			c.fail(errBroken)
		}
	}
}

func (c *itemCounter) readLong() int64 {
	value, size := binary.Varint(c.rest)
	if size <= 0 {
		c.fail(errBroken)
		return 0
	}
	c.rest = c.rest[size:]
	return value
}

func (c *itemCounter) skipBytes(n int64) {
	if n < 0 || n > int64(len(c.rest)) {
		c.fail(errBroken)
		return
	}
	c.rest = c.rest[n:]
}

func (c *itemCounter) fail(err error) {
	if c.err == nil {
		c.err = err
	}
}
