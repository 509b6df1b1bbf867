// Package origin identifies the nodes of a spec by their place in its files.
package origin

import "github.com/onceberg/onceberg/generator/document"

// Position is the same for a node and its copies, even if a repair has moved them.
type Position struct {
	file         string
	line, column int
}

// Of returns the position of a node.
func Of(n *document.Node) Position { return Position{n.Source(), n.Line, n.Column} }
