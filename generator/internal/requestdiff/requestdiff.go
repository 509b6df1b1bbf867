// Package requestdiff finds the spec changes that make generated handlers reject a request that
// they used to accept, or route it to a different function. The compiler catches none of these.
// [Compare] works on the checks that the handlers run, so equivalent ways of writing a schema don't
// matter. When in doubt, it reports a change.
package requestdiff

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/plan"
)

// Change is a spec change that affects requests that the old handlers accepted.
type Change struct {
	Place      string   `json:"place"`      // such as "Snapshot.schema-id" or "query parameter pageSize"
	Effect     string   `json:"effect"`     // such as "is now required"
	Operations []string `json:"operations"` // their IDs in the old spec
}

// String returns the change as two lines for a terminal.
func (c Change) String() string {
	return fmt.Sprintf("%s %s\n         in %s", c.Place, c.Effect, strings.Join(c.Operations, ", "))
}

// version is one of the two specs.
type version struct {
	*generator.Analysis
	shapes, exactShapes shapeTable
}

type comparison struct {
	old, new  version
	operation string // the ID of the current operation
	routes    routes
	changes   []Change
	positions map[finding]int // indexes into changes
	pairs     map[[2]*document.Node]*schemaPair
	models    map[document.Pointer]*model
	eitherOrs map[document.Origin]bool // in the old spec
}

// finding is a Change without its operations.
type finding struct{ place, effect string }

// Compare returns the changes from old to new, sorted by Place.
func Compare(old, new *generator.Analysis) []Change {
	oldShapes, newShapes := newShapeTables(old.Plan.Shapes, new.Plan.Shapes)
	oldExact, newExact := newShapeTables(old.Plan.ExactShapes, new.Plan.ExactShapes)
	c := &comparison{
		old:       version{old, oldShapes, oldExact},
		new:       version{new, newShapes, newExact},
		routes:    newRoutes(old.Plan, new.Plan),
		changes:   []Change{},
		positions: map[finding]int{},
		pairs:     map[[2]*document.Node]*schemaPair{},
		models:    map[document.Pointer]*model{},
		eitherOrs: findEitherOrs(old),
	}
	newIndex := plan.NewIndex(new.Plan.Operations)
	for _, before := range old.Plan.Operations {
		c.operation = before.ID
		c.compareRoutes(before)
		if after, ok := newIndex.Find(before.ID); ok {
			c.compareKeys(before, after)
			c.compareParameters(before, after)
			c.compareBodies(before, after)
			c.compareModels(before)
		}
	}
	slices.SortStableFunc(c.changes, func(a, b Change) int { return strings.Compare(a.Place, b.Place) })
	return c.changes
}

// add records a change for the current operation.
func (c *comparison) add(place, effect string) {
	key := finding{place, effect}
	i, exists := c.positions[key]
	if !exists {
		c.positions[key] = len(c.changes)
		c.changes = append(c.changes, Change{place, effect, []string{c.operation}})
		return
	}
	// Operations are compared one after another, so only the last entry can be the current one.
	if listed := c.changes[i].Operations; listed[len(listed)-1] != c.operation {
		c.changes[i].Operations = append(listed, c.operation)
	}
}

func (c *comparison) compareKeys(before, after plan.Operation) {
	place := "header " + c.new.Plan.KeyHeader
	switch {
	case !after.Idempotent:
		return
	case after.KeyRequired && !before.KeyRequired:
		c.add(place, requiredNow)
	case !before.Idempotent:
		c.add(place, "was ignored; an invalid or reused key is now rejected")
	}
	if before.Idempotent {
		compareShapes(c.old.exactShapes, c.new.exactShapes, c.add).compare(place, before.KeyShape, after.KeyShape)
	}
}

// node returns an operation in the repaired spec.
func (v version) node(op plan.Operation) *document.Node {
	return v.Repaired.Root.At("paths", op.Path, strings.ToLower(op.Method))
}

func (c *comparison) compareBodies(before, after plan.Operation) {
	const place = "request body"
	old := c.old.Repaired.Resolve(c.old.node(before).Get("requestBody")).Get("content")
	new := c.new.Repaired.Resolve(c.new.node(after).Get("requestBody")).Get("content")
	switch {
	case new == nil:
		return
	case after.BodyRequired && !before.BodyRequired:
		c.add(place, requiredNow)
	case old == nil:
		c.add(place, checkedNow)
	}
	for mediaType := range old.Members() {
		if !new.Has(mediaType) {
			c.add(place, "no longer accepts the media type "+mediaType)
			continue
		}
		compareShapes(c.old.shapes, c.new.shapes, c.add).compare(place, before.Shapes[mediaType], after.Shapes[mediaType])
		c.compareRanges(place, old.At(mediaType, "schema"), new.At(mediaType, "schema"))
	}
}

// parameter is a parameter in the plan and in the repaired spec.
type parameter struct {
	plan.Parameter
	node *document.Node
}

// parameters returns an operation's parameters, keyed by Change.Place.
func (v version) parameters(op plan.Operation) map[string]parameter {
	all := map[string]parameter{}
	shared := v.Repaired.Root.At("paths", op.Path, "parameters")
	for _, node := range slices.Concat(shared.Elements(), v.node(op).Get("parameters").Elements()) {
		node = v.Repaired.Resolve(node)
		in := node.Get("in").Str()
		name := node.Get("name").Str()
		planned, ok := op.Parameters[in+" "+name]
		if in == "header" {
			name = http.CanonicalHeaderKey(name)
		}
		if ok {
			all[in+" parameter "+name] = parameter{planned, node}
		}
	}
	return all
}

// textType returns the type that a handler parses a parameter as, such as "array of integer".
func (v version) textType(schema *document.Node) string {
	schema = v.resolve(schema)
	if schema.Has("items") {
		return "array of " + typeOf(v.resolve(schema.Get("items")))
	}
	return typeOf(schema)
}

func typeOf(schema *document.Node) string {
	for _, name := range schema.Get("type").Strings() {
		if name != "null" {
			return name
		}
	}
	return "JSON"
}

func (c *comparison) compareParameters(before, after plan.Operation) {
	olds := c.old.parameters(before)
	news := c.new.parameters(after)
	for _, place := range slices.Sorted(maps.Keys(news)) {
		old, existed := olds[place]
		new := news[place]
		isRequired := new.node.Get("required").True() && new.node.Get("in").Str() != "path"
		if isRequired && !old.node.Get("required").True() {
			c.add(place, requiredNow)
		}
		acceptsAnyText := new.Shape == "" && strings.HasSuffix(c.new.textType(new.node.Get("schema")), "string")
		if existed {
			c.compareParameter(place, old, new)
		} else if !acceptsAnyText {
			c.add(place, checkedNow)
		}
	}
}

func (c *comparison) compareParameter(place string, old, new parameter) {
	from := c.old.textType(old.node.Get("schema"))
	to := c.new.textType(new.node.Get("schema"))
	if from != to {
		c.add(place, "changes its type from "+from+" to "+to)
	} else if old.Type != new.Type || old.Separator != new.Separator || old.Exploded != new.Exploded {
		c.add(place, "changes its serialization style")
	}
	if old.AllowReserved != new.AllowReserved {
		c.add(place, "changes allowReserved")
	}
	acceptsAnyText := to == "string" && new.Shape == ""
	if old.node.Get("allowEmptyValue").True() && !new.node.Get("allowEmptyValue").True() && !acceptsAnyText {
		c.add(place, "may no longer be empty")
	}
	if old.Shape == "" && new.Shape != "" {
		c.add(place, "now has constraints")
	} else {
		compareShapes(c.old.shapes, c.new.shapes, c.add).compare(place, old.Shape, new.Shape)
	}
	c.compareRanges(place, old.node.Get("schema"), new.node.Get("schema"))
}
