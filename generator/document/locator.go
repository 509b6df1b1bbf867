package document

import (
	"cmp"
	"fmt"
)

// Locator creates errors like [Document.Errorf], but follows the spec's references only once for
// all of them. The spec must not change while a Locator is in use.
type Locator struct {
	doc   *Document
	users map[Pointer]string // the first operation that refers to each component; built on demand
}

// Locator returns a Locator for the spec in its current state.
func (d *Document) Locator() *Locator { return &Locator{doc: d} }

// Errorf returns an error located at p.
func (l *Locator) Errorf(p Pointer, format string, args ...any) *Error {
	d := l.doc
	e := &Error{
		File:      d.File,
		Line:      d.Root.Line,
		Column:    d.Root.Column,
		Pointer:   p,
		Operation: l.operationUsing(p),
		Problem:   fmt.Sprintf(format, args...),
	}

	n := d.Root
	for _, token := range p.Tokens() {
		n = n.child(token)
		if n != nil && n.Line > 0 {
			e.File = cmp.Or(n.Source(), d.File)
			e.Line = n.Line
			e.Column = n.Column
		}
	}
	return e
}

// operationUsing returns the operationId of the first operation that contains the node at p or
// refers to its component, or "" if there is none.
func (l *Locator) operationUsing(p Pointer) string {
	tokens := p.Tokens()
	if len(tokens) < 3 {
		return ""
	}
	component := Pointer("").To(tokens[:3]...)
	if tokens[0] == "paths" {
		return l.doc.Lookup(component).Get("operationId").Str()
	}
	if l.users == nil {
		l.users = map[Pointer]string{}
		for _, op := range l.doc.Operations() {
			l.addUser(op, op.Get("operationId").Str())
		}
	}
	return l.users[component]
}

// addUser records id as the user of each component reachable from n that doesn't have one yet.
func (l *Locator) addUser(n *Node, id string) {
	if target, ok := n.Ref(); ok {
		if _, seen := l.users[target]; !seen {
			l.users[target] = id
			l.addUser(l.doc.Lookup(target), id)
		}
	}
	for _, value := range n.Members() {
		l.addUser(value, id)
	}
	for _, item := range n.Elements() {
		l.addUser(item, id)
	}
}
