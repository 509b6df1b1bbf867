package document

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// Pointer is a JSON pointer (RFC 6901) into a spec. The empty pointer is the root.
type Pointer string

// To appends field names to the pointer.
func (p Pointer) To(names ...string) Pointer {
	for _, name := range names {
		p += "/" + Pointer(jsonread.EscapePointerToken(name))
	}
	return p
}

// Index appends an array index to the pointer.
func (p Pointer) Index(i int) Pointer { return p + "/" + Pointer(strconv.Itoa(i)) }

// Tokens splits the pointer into field names and array indexes.
func (p Pointer) Tokens() []string {
	if p == "" {
		return nil
	}
	tokens := strings.Split(string(p), "/")[1:]
	for i, token := range tokens {
		tokens[i] = jsonread.UnescapePointerToken(token)
	}
	return tokens
}

// Last returns the last token.
func (p Pointer) Last() string {
	return jsonread.UnescapePointerToken(string(p[strings.LastIndex(string(p), "/")+1:]))
}

// Ref returns the pointer as a $ref value, such as "#/components/schemas/A".
func (p Pointer) Ref() string { return "#" + string(p) }

// Lookup returns the node at a pointer, or nil.
func (d *Document) Lookup(p Pointer) *Node {
	n := d.Root
	for _, token := range p.Tokens() {
		n = n.child(token)
	}
	return n
}

// child returns a field of an object or an element of an array, or nil.
func (n *Node) child(token string) *Node {
	if n == nil || n.Kind != Array {
		return n.Get(token)
	}
	i, err := strconv.Atoi(token)
	if err != nil || i < 0 || i >= len(n.Items) {
		return nil
	}
	return n.Items[i]
}

// Ref returns the target of the node's $ref. ok is false if there is no $ref or it points to
// another file.
func (n *Node) Ref() (p Pointer, ok bool) {
	target, ok := strings.CutPrefix(n.Get("$ref").Str(), "#/")
	if !ok {
		return "", false
	}
	return Pointer("/" + target), true
}

// Resolve follows n's chain of references, if any, and returns the final target. It returns nil if
// the chain is broken or circular.
func (d *Document) Resolve(n *Node) *Node {
	_, n = d.followRefs("", n)
	return n
}

// ResolveAt is like Resolve for the node at p, and also returns the pointer to the result.
func (d *Document) ResolveAt(p Pointer) (Pointer, *Node) { return d.followRefs(p, d.Lookup(p)) }

func (d *Document) followRefs(p Pointer, n *Node) (Pointer, *Node) {
	for range 100 {
		target, ok := n.Ref()
		if !ok {
			return p, n
		}
		p = target
		n = d.Lookup(target)
	}
	return p, nil
}

// IsHeader reports whether a parameter is the request header with the given name.
func (d *Document) IsHeader(parameter *Node, name string) bool {
	p := d.Resolve(parameter)
	return p.Get("in").Str() == "header" && strings.EqualFold(p.Get("name").Str(), name)
}

// SchemaName returns the name of the component schema that a $ref or a discriminator mapping value
// refers to.
func SchemaName(ref string) string {
	if name, ok := strings.CutPrefix(ref, "#/components/schemas/"); ok {
		return jsonread.UnescapePointerToken(name)
	}
	return ref
}

// SchemaPointer returns the pointer to a component schema.
func SchemaPointer(name string) Pointer { return Pointer("/components/schemas").To(name) }

// Component returns the pointer to the component that contains the node at p, or "".
func (p Pointer) Component() Pointer {
	if tokens := p.Tokens(); len(tokens) >= 3 && tokens[0] == "components" {
		return Pointer("").To(tokens[:3]...)
	}
	return ""
}

// Error is an error in a spec, with its position.
type Error struct {
	File    string // the main file of the spec, or a file that it refers to
	Line    int    // starts at 1; 0 if unknown
	Column  int    // starts at 1; 0 if unknown
	Pointer Pointer
	// Operation is the operationId of an operation that contains or refers to Pointer, or "".
	Operation string
	Problem   string
}

// Error returns "file:line:column: problem (operation x, at #/pointer)".
func (e *Error) Error() string {
	text := e.File
	if e.Line > 0 {
		text += fmt.Sprintf(":%d", e.Line)
	}
	if e.Column > 0 {
		text += fmt.Sprintf(":%d", e.Column)
	}
	text += ": " + e.Problem
	if e.Pointer != "" {
		text += " ("
		if e.Operation != "" {
			text += "operation " + e.Operation + ", "
		}
		text += "at " + e.Pointer.Ref() + ")"
	}
	return text
}

// at returns a copy of e with its pointer set to p.
func (e *Error) at(p Pointer) *Error {
	c := *e
	c.Pointer = p
	return &c
}

// Errorf returns an error located at p. Nodes added by a repair have no position, so the error then
// uses that of the nearest ancestor with one. Errorf may walk the whole spec, so use a [Locator] in
// loops.
func (d *Document) Errorf(p Pointer, format string, args ...any) *Error {
	return d.Locator().Errorf(p, format, args...)
}
