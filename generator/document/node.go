package document

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strconv"
)

// Kind is the JSON type of a node.
type Kind int

// The kinds of node.
const (
	Object Kind = iota + 1
	Array
	String
	Number
	Bool
	Null
)

// String returns the name of the type in JSON Schema.
func (k Kind) String() string {
	return [...]string{"nothing", "object", "array", "string", "number", "boolean", "null"}[k]
}

// WithArticle returns the name for use in a sentence: "an object", "null".
func (k Kind) WithArticle() string {
	switch k {
	case Object, Array:
		return "an " + k.String()
	case Null:
		return k.String()
	}
	return "a " + k.String()
}

// Node is a value in a spec. Its accessors return zero values for a nil node, so callers can follow
// a path without checking each step.
type Node struct {
	Kind   Kind
	Fields []Field // of an object, in the order of the spec
	Items  []*Node // of an array
	Text   string  // a string's value; the digits of a number; true or false
	Line   int     // starts at 1; 0 if a repair added the node
	Column int
	File   string // the file that contains the node; empty if a repair added the node
	// RawReason says why a repair made this schema raw JSON, or a string if it is a parameter's,
	// even though the spec gives it another type.
	RawReason string

	overlay string // the overlay that added the node; File is then the spec's main file
	isCopy  bool   // an overlay copied the node from elsewhere in the spec
	loadErr *Error // why the node is invalid; reported by Check unless it is in an example

	positions map[string]int // a hint for the index of each field in a large object
}

// Field is a field of an object.
type Field struct {
	Name  string
	Value *Node
}

// Get returns a field of an object, or nil.
func (n *Node) Get(name string) *Node {
	if i := n.position(name); i >= 0 {
		return n.Fields[i].Value
	}
	return nil
}

// At follows a path of field names.
func (n *Node) At(names ...string) *Node {
	for _, name := range names {
		n = n.Get(name)
	}
	return n
}

// Has reports whether an object has a field. The field's value may be null.
func (n *Node) Has(name string) bool { return n.Get(name) != nil }

// Set replaces a field of an object, or appends it.
func (n *Node) Set(name string, value *Node) {
	if i := n.position(name); i >= 0 {
		n.Fields[i].Value = value
		return
	}
	n.appendField(name, value)
}

// Delete removes fields from an object.
func (n *Node) Delete(names ...string) {
	if n != nil {
		n.deleteFields(func(f Field) bool { return slices.Contains(names, f.Name) })
	}
}

// Rename changes the name of a field and keeps its position.
func (n *Node) Rename(from, to string) {
	for i, f := range n.Fields {
		if f.Name == from {
			n.Fields[i].Name = to
			if n.positions != nil {
				n.positions[to] = i
			}
		}
	}
}

// Members iterates over the fields of an object.
func (n *Node) Members() iter.Seq2[string, *Node] {
	return func(yield func(string, *Node) bool) {
		if n == nil {
			return
		}
		for _, f := range n.Fields {
			if !yield(f.Name, f.Value) {
				return
			}
		}
	}
}

// Elements returns the elements of an array, and nil for other kinds.
func (n *Node) Elements() []*Node {
	if n == nil {
		return nil
	}
	return n.Items
}

// Str returns the value of a string, and "" for other kinds.
func (n *Node) Str() string {
	if n == nil || n.Kind != String {
		return ""
	}
	return n.Text
}

// True reports whether the node is the boolean true.
func (n *Node) True() bool { return n != nil && n.Kind == Bool && n.Text == "true" }

func (n *Node) isNumberOrBool() bool { return n.Kind == Number || n.Kind == Bool }

// IsRawJSON reports whether a schema's Go type is json.RawMessage, which accepts any JSON.
func (n *Node) IsRawJSON() bool { return n.Get("x-go-type").Str() == "json.RawMessage" }

// Strings returns the strings in an array. A string counts as an array with one element.
func (n *Node) Strings() []string {
	var texts []string
	if n != nil && n.Kind == String {
		texts = append(texts, n.Text)
	}
	for _, item := range n.Elements() {
		if item.Kind == String {
			texts = append(texts, item.Text)
		}
	}
	return texts
}

// setLoadError records why a node could not be loaded. The first error wins.
func (n *Node) setLoadError(format string, args ...any) {
	if n.loadErr == nil {
		n.loadErr = n.errorf(format, args...)
	}
}

// errorf returns an error located at n.
func (n *Node) errorf(format string, args ...any) *Error {
	return &Error{File: n.Source(), Line: n.Line, Column: n.Column, Problem: fmt.Sprintf(format, args...)}
}

// Source returns the file that Line and Column refer to. It differs from File if an overlay added
// the node.
func (n *Node) Source() string { return cmp.Or(n.overlay, n.File) }

// Origin is a source position. A node shares it with its copies, even after a repair moves them.
type Origin struct {
	file         string
	line, column int
}

// Origin returns the source position that identifies the node.
func (n *Node) Origin() Origin { return Origin{n.Source(), n.Line, n.Column} }

// SetPosition copies the file, line and column from other.
func (n *Node) SetPosition(other *Node) {
	n.File = other.File
	n.overlay = other.overlay
	n.Line = other.Line
	n.Column = other.Column
}

// object returns the object in the named field, creating it if the field is missing or null.
func (n *Node) object(name string) *Node {
	if value := n.Get(name); value == nil || value.Kind == Null {
		n.Set(name, NewObject())
	}
	return n.Get(name)
}

// Clone returns a deep copy.
func (n *Node) Clone() *Node {
	if n == nil {
		return nil
	}
	c := *n
	c.Fields = slices.Clone(n.Fields)
	for i, f := range n.Fields {
		c.Fields[i].Value = f.Value.Clone()
	}
	c.reindex()
	c.Items = slices.Clone(n.Items)
	for i, item := range n.Items {
		c.Items[i] = item.Clone()
	}
	return &c
}

// size returns the number of nodes in the tree.
func (n *Node) size() int {
	size := 1
	for _, f := range n.Fields {
		size += f.Value.size()
	}
	for _, item := range n.Items {
		size += item.size()
	}
	return size
}

// NewString returns a string node.
func NewString(text string) *Node { return &Node{Kind: String, Text: text} }

// NewBool returns a boolean node.
func NewBool(value bool) *Node { return &Node{Kind: Bool, Text: strconv.FormatBool(value)} }

// NewObject returns an object from alternating field names and values. Each value is a *Node or a
// string.
func NewObject(pairs ...any) *Node {
	n := &Node{Kind: Object}
	for i := 0; i < len(pairs); i += 2 {
		n.Set(pairs[i].(string), toNode(pairs[i+1]))
	}
	return n
}

// NewArray returns an array. The elements are *Node or strings.
func NewArray(elements ...any) *Node {
	n := &Node{Kind: Array}
	for _, e := range elements {
		n.Items = append(n.Items, toNode(e))
	}
	return n
}

func toNode(v any) *Node {
	if text, ok := v.(string); ok {
		return NewString(text)
	}
	return v.(*Node)
}

// JSON returns the node as JSON, preserving field order.
func (n *Node) JSON() []byte { return n.appendJSON(nil) }

func (n *Node) appendJSON(out []byte) []byte {
	switch n.Kind {
	case Object:
		out = append(out, '{')
		for i, f := range n.Fields {
			if i > 0 {
				out = append(out, ',')
			}
			out = append(appendJSONString(out, f.Name), ':')
			out = f.Value.appendJSON(out)
		}
		return append(out, '}')
	case Array:
		out = append(out, '[')
		for i, item := range n.Items {
			if i > 0 {
				out = append(out, ',')
			}
			out = item.appendJSON(out)
		}
		return append(out, ']')
	case String:
		return appendJSONString(out, n.Text)
	case Null:
		return append(out, "null"...)
	}
	return append(out, n.Text...)
}

func appendJSONString(out []byte, text string) []byte {
	var quoted bytes.Buffer
	encoder := json.NewEncoder(&quoted)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // cannot fail for a string
	return append(out, bytes.TrimSuffix(quoted.Bytes(), []byte("\n"))...)
}

// errorMark is the extension that marks a default response as an error.
const errorMark = "x-onceberg-error"

// MarkErrorResponse records that a default response describes errors rather than the operation's
// result.
func (n *Node) MarkErrorResponse() { n.Set(errorMark, NewBool(true)) }

// IsErrorResponse reports whether MarkErrorResponse was called on n.
func (n *Node) IsErrorResponse() bool { return n.Get(errorMark).True() }
