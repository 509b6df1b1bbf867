package document

import (
	"cmp"
	"encoding/json"
	"strings"

	"go.yaml.in/yaml/v4"
)

const (
	// maxDepth limits the nesting depth of a spec.
	maxDepth = 250
	// maxCopies limits how many values a file's YAML aliases expand to, since a few lines of nested
	// aliases could otherwise exhaust memory. A long string counts as several values.
	maxCopies     = 200_000
	bytesPerValue = 100
)

// converter converts YAML nodes to Nodes. On error, it sets loadErr on the node and continues.
type converter struct {
	file    string
	open    map[*yaml.Node]bool // the anchors that contain the current node
	aliases int                 // number of aliases that contain the current node
	copies  int                 // see maxCopies
}

func (c *converter) convert(y *yaml.Node, depth int) *Node {
	n := &Node{Kind: Null, File: c.file, Line: y.Line, Column: y.Column}
	if y.Anchor != "" {
		c.open[y] = true
		defer delete(c.open, y)
	}
	if c.aliases > 0 {
		c.copies += 1 + len(y.Value)/bytesPerValue
	}

	tag := y.ShortTag()
	hasNumberTag := tag == "!!int" || tag == "!!float"
	hasTextTag := tag == "!!str" || tag == "!!timestamp" || tag == "!!merge"
	switch {
	case depth > maxDepth:
		n.setLoadError("the spec is nested deeper than %d levels", maxDepth)
	case y.Kind == yaml.AliasNode:
		c.expandAlias(n, y, depth)
	case y.Kind == yaml.MappingNode && tag == "!!map":
		c.addFields(n, y, depth)
	case y.Kind == yaml.SequenceNode && tag == "!!seq":
		n.Kind = Array
		for _, item := range y.Content {
			n.Items = append(n.Items, c.convert(item, depth+1))
		}
	case tag == "!!null":
	case tag == "!!bool" && isTrueOrFalse(y.Value):
		n.Kind = Bool
		n.Text = strings.ToLower(y.Value)
	case hasNumberTag && isJSONNumber(y.Value):
		n.Kind = Number
		n.Text = y.Value
	case hasTextTag || hasNumberTag:
		// JSON has no dates, and no numbers like 089. normalize converts such strings where OpenAPI
		// requires a number.
		n.Kind = String
		n.Text = strings.ReplaceAll(y.Value, Unreadable, "\ufffd")
		if n.Text != y.Value {
			n.setLoadError("the text is not valid UTF-8")
		}
		n.Text = strings.ReplaceAll(n.Text, spacedColon, ":")
	default:
		n.setLoadError("the YAML tag %s is not supported", tag)
	}
	return n
}

func isTrueOrFalse(text string) bool {
	return strings.EqualFold(text, "true") || strings.EqualFold(text, "false")
}

func isJSONNumber(text string) bool {
	return strings.IndexAny(text, "-0123456789") == 0 && json.Valid([]byte(text))
}

// expandAlias sets n to a copy of the aliased value, keeping the alias's position.
func (c *converter) expandAlias(n *Node, alias *yaml.Node, depth int) {
	if c.open[alias.Alias] {
		n.setLoadError("the YAML alias *%s contains itself; use a $ref", alias.Value)
		return
	}
	var value *Node
	if c.copies <= maxCopies {
		c.aliases++
		value = c.convert(alias.Alias, depth)
		c.aliases--
	}
	if c.copies > maxCopies {
		n.setLoadError("the file's YAML aliases expand to more than %d values; use a $ref", maxCopies)
		return
	}
	*n = *value
	n.Line, n.Column = alias.Line, alias.Column
}

// addFields turns n into an object with the fields of a YAML mapping, including those merged in
// with "<<".
func (c *converter) addFields(n *Node, y *yaml.Node, depth int) {
	n.Kind = Object
	lines := map[string]int{}
	var merged []*Node
	for i := 0; i < len(y.Content); i += 2 {
		// Status codes may be numbers: 200 and '200' are the same key.
		key := c.convert(y.Content[i], depth)
		value := c.convert(y.Content[i+1], depth+1)
		if key.Kind == Bool && y.Content[i].Kind == yaml.ScalarNode {
			key.Text = y.Content[i].Value // keeps the letter case
		}
		switch isMerge := y.Content[i].ShortTag() == "!!merge"; {
		case isMerge && value.Kind == Array:
			merged = append(merged, value.Items...)
		case isMerge:
			merged = append(merged, value)
		case key.Kind == Null || key.Kind == Object || key.Kind == Array:
			key.setLoadError("a key must be a string")
		case lines[key.Text] > 0:
			key.setLoadError("duplicate key %q, first on line %d", key.Text, lines[key.Text])
			if isProse(key.Text) && value.Kind == String {
				key.loadErr = nil
			}
		default:
			lines[key.Text] = key.Line
			n.appendField(key.Text, value)
		}
		n.loadErr = cmp.Or(n.loadErr, key.loadErr)
	}

	for _, other := range merged {
		if other.Kind != Object {
			other.setLoadError("the merge key << requires an object, got %s", other.Kind.WithArticle())
		}
		n.addMissingFields(other)
	}
}

// addMissingFields copies the fields that n lacks from other, along with any load error.
func (n *Node) addMissingFields(other *Node) {
	n.loadErr = cmp.Or(n.loadErr, other.loadErr)
	for _, f := range other.Fields {
		if !n.Has(f.Name) {
			n.appendField(f.Name, f.Value)
		}
	}
}

// findLoadErrors returns the load errors of n and its descendants.
func findLoadErrors(n *Node, p Pointer) []*Error {
	var loadErrs []*Error
	if n.loadErr != nil {
		loadErrs = append(loadErrs, n.loadErr.at(p))
	}
	for name, value := range n.Members() {
		loadErrs = append(loadErrs, findLoadErrors(value, p.To(name))...)
	}
	for i, item := range n.Items {
		loadErrs = append(loadErrs, findLoadErrors(item, p.Index(i))...)
	}
	return loadErrs
}
