// Package origin identifies spec nodes by their source position.
package origin

import "github.com/onceberg/onceberg/generator/document"

// Position is a source position. A node shares it with its copies, even after a repair moves them.
type Position struct {
	file         string
	line, column int
}

// Of returns the position of a node.
func Of(n *document.Node) Position { return Position{n.Source(), n.Line, n.Column} }
