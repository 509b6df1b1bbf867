// Package stubs implements "gen stubs", which writes editable server code for a generated package.
//
// The user owns that code and may rename or move any of it, so the command keeps no state. Each run
// parses the target package, recognizes methods by their signatures, and only adds files.
package stubs

import (
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/emit"
)

// Options holds the arguments of "gen stubs".
type Options struct {
	// Dir is the directory of the target package. It need not exist.
	Dir string
	// Operations lists operation IDs. The first run wires their stubs into the API.
	Operations []string
	// All adds an unwired stub for every other operation that has no method.
	All bool
}

// Change is the set of files that one run adds to a package.
type Change struct {
	api     *generatedAPI
	target  *targetPackage
	server  *serverType
	methods []method
	files   []emit.File
}

// method is the existing or new method for an operation.
type method struct {
	operation
	Name string
	// IsRequested is true if the command line names the operation.
	IsRequested bool

	existsAt string // file and line; empty for a new stub
	isWired  bool   // before this run
}

// Plan renders the missing files without writing them. generated is the code that the generator
// rendered from a with the given settings.
func Plan(o Options, settings generator.Settings, a *generator.Analysis, generated []emit.File) (*Change, error) {
	if err := checkOperations(o.Operations, a, settings); err != nil {
		return nil, err
	}
	api, err := parseAPI(settings.Config, a.Plan, generated)
	if err != nil {
		return nil, fmt.Errorf("parse the generated code: %w", err)
	}
	if api.importPath, err = importPathFrom(o.Dir, settings.Config); err != nil {
		return nil, err
	}
	target, err := parseTarget(o.Dir, api)
	if err != nil {
		return nil, err
	}

	c := &Change{api: api, target: target, server: chooseServer(target)}
	c.selectMethods(o)
	if err := c.renderFiles(); err != nil {
		return nil, err
	}
	return c, nil
}

// selectMethods finds the existing methods and names the new ones, in the order of the spec.
func (c *Change) selectMethods(o Options) {
	for _, op := range c.api.operations {
		m := method{operation: op, IsRequested: slices.Contains(o.Operations, op.ID)}
		entry, isWired := c.target.wires[op.Field]
		m.isWired = isWired

		existing, exists := c.server.handlerOf(op)
		switch {
		case exists:
			m.Name = existing.name
			m.existsAt = existing.position
		case isWired && !c.server.lacksMethod(entry):
			m.existsAt = entry.position // a closure, or a function declared elsewhere
		case !m.IsRequested && !o.All:
			continue
		case isWired:
			m.Name = c.server.members.claim(entry.method)
		default:
			m.Name = c.server.members.claim(op.Field, "Handle"+op.Field)
		}
		c.methods = append(c.methods, m)
	}
}
