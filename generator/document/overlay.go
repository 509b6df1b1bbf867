package document

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/theory/jsonpath"
	"github.com/theory/jsonpath/spec"
)

// This file applies OpenAPI Overlay files. oapi-codegen's loader can't do it for us, because it
// needs an already repaired spec and loses field order and line numbers. We do use the same library
// to evaluate targets.

var overlayVersion = regexp.MustCompile(`^1\.[01](\.\d+)?$`)

// overlayState accumulates across the actions of all overlays.
type overlayState struct {
	copies    []pathItemCopy
	unmatched []*Error
}

// applyOverlay applies an overlay file's actions in order.
func (d *Document) applyOverlay(path string) error {
	root, err := readFile(path)
	if loadErr, ok := errors.AsType[*Error](err); ok { // it names the file, but calls it a spec
		loadErr.Problem = strings.Replace(loadErr.Problem, "the spec", "the overlay", 1)
		return loadErr
	} else if err != nil {
		return fmt.Errorf("overlay: %w", err)
	}

	root.adopt(d.File)
	if err := root.checkKeys("an overlay", "overlay", "info", "extends", "actions"); err != nil {
		return err
	}
	version := root.Get("overlay")
	actions := root.Get("actions")
	switch {
	case version == nil || !overlayVersion.MatchString(version.Text):
		return cmp.Or(version, root).errorf("overlay must be an OpenAPI Overlay version: 1.0.0 or 1.1.0")
	case actions == nil || actions.Kind != Array:
		return cmp.Or(actions, root).errorf("actions must be a list")
	}

	for _, action := range actions.Items {
		if err := d.applyAction(action); err != nil {
			return err
		}
	}
	return nil
}

// adopt attributes an overlay's nodes to the spec's main file, so that their references resolve
// relative to it. Errors still name the overlay.
func (n *Node) adopt(main string) {
	n.overlay = n.File
	n.File = main
	for _, value := range n.Members() {
		value.adopt(main)
	}
	for _, item := range n.Items {
		item.adopt(main)
	}
}

// checkKeys returns an error unless n is an object with only known keys and extensions. A
// misspelled key would otherwise silently leave the spec unchanged.
func (n *Node) checkKeys(what string, known ...string) *Error {
	switch {
	case n.loadErr != nil:
		return n.loadErr
	case n.Kind != Object:
		return n.errorf("%s must be an object, got %s", what, n.Kind.WithArticle())
	}
	for name, value := range n.Members() {
		if !slices.Contains(known, name) && !strings.HasPrefix(name, "x-") {
			return value.errorf("%s does not accept the key %q; valid keys are %s", what, name, strings.Join(known, ", "))
		}
	}
	return nil
}

// checkAction returns an error unless an action has a target and exactly one change.
func checkAction(action *Node) *Error {
	if err := action.checkKeys("an action", "target", "description", "update", "copy", "remove"); err != nil {
		return err
	}
	update := action.Get("update")
	remove := action.Get("remove")
	changes := slices.DeleteFunc([]bool{update != nil, action.Has("copy"), remove.True()}, func(isSet bool) bool { return !isSet })
	switch {
	case !action.Has("target"):
		return action.errorf("the action has no target")
	case remove != nil && remove.Kind != Bool:
		return remove.errorf("remove must be true or false")
	case len(changes) != 1:
		return action.errorf(`the action must have exactly one of update, copy and "remove: true"`)
	case update != nil:
		return update.loadErr
	}
	return nil
}

func (d *Document) applyAction(action *Node) *Error {
	if err := checkAction(action); err != nil {
		return err
	}
	targets, err := d.selectNodes(action.Get("target"))
	if err != nil {
		return err
	}
	if action.Get("remove").True() {
		if slices.Contains(targets, d.Root) {
			return action.Get("target").errorf("an action cannot remove the whole spec")
		}
		removed := map[*Node]bool{}
		for _, c := range d.withCopies(targets, nil) {
			removed[c.target] = true
		}
		d.Root.removeAll(removed)
		return nil
	}

	update := action.Get("update")
	if query := action.Get("copy"); query != nil {
		sources, err := d.selectNodes(query)
		if err != nil || len(sources) == 0 {
			return err
		}
		if len(sources) > 1 {
			return query.errorf("copy must match one value, but %q matches %d", query.Text, len(sources))
		}
		update = sources[0].Clone()
		update.markAsCopy()
	}

	for _, c := range d.withCopies(targets, update) {
		switch {
		case c.target.Kind == Array && c.update.Kind != Array:
			c.target.Items = append(c.target.Items, c.update.Clone())
		case c.target.Kind == Object && c.update.Kind != Object:
			return action.errorf("the target is an object, so its update must be an object, got %s", c.update.Kind.WithArticle())
		default:
			c.target.merge(c.update.Clone())
		}
	}
	// Later actions must see the whole path item. The bundler handles updates next to any other
	// $ref.
	d.inlinePathItems(func(item *Node) bool { return slices.ContainsFunc(item.Fields, Field.isUpdate) })
	return nil
}

// selectNodes returns the nodes that match a JSONPath query. If there are none, it records an error
// for d.UnmatchedTargets.
func (d *Document) selectNodes(query *Node) ([]*Node, *Error) {
	if query.loadErr != nil {
		return nil, query.loadErr
	}
	path, err := queryParser.Parse(bracketHyphenatedNames(strings.TrimSpace(query.Str())))
	if err != nil {
		example := "$.paths['/v1/config'].get"
		// Older tools use this syntax to compare each element of a list.
		if strings.Contains(query.Text, "[*] ==") {
			example = "$.paths.*[?@.tags[?@ == 'internal']]"
		}
		return nil, query.errorf("%q is not an RFC 9535 JSONPath query, such as %s: %v", query.Text, example, err)
	}

	// JSONPath doesn't follow references, but a multi-file spec may have all its operations behind
	// them.
	whole := d.withPathItems()
	matches := whole.match(path)
	hidden := map[*Node]bool{}
	for _, match := range matches {
		if d.Lookup(match) == nil {
			hidden[d.Root.At("paths", match.Tokens()[1])] = true
		}
	}
	if len(hidden) > 0 {
		d.inlinePathItems(func(item *Node) bool { return hidden[item] })
	}

	var nodes []*Node
	for _, match := range matches {
		if n := d.Lookup(match); n != nil { // an inlined path item has lost its $ref
			nodes = append(nodes, n)
		}
	}
	if len(nodes) > 0 {
		return nodes, nil
	}

	d.overlays.unmatched = append(d.overlays.unmatched, whole.explainNoMatch(query))
	return nil, nil
}

// explainNoMatch returns the error for a query that matches nothing. It blames a broken path item
// $ref first, since the query may then be correct.
func (d *Document) explainNoMatch(query *Node) *Error {
	for path, item := range d.PathItems() {
		if item.loadErr != nil {
			return item.loadErr.at(Pointer("/paths").To(path))
		}
	}
	hint := ""
	if strings.Contains(query.Text, "[?") { // older tools apply it to that value itself
		hint = "; a filter applies to the children of the value before it, so $.paths[?@.x-internal] matches path items"
	}
	return query.errorf("%q matches nothing in %s%s", query.Text, d.File, hint)
}

// match returns pointers to the nodes that a query matches, in a deterministic order.
func (d *Document) match(path *jsonpath.Path) (pointers []Pointer) {
	matches := path.SelectLocated(d.Root.plainAlong(leadingNames(path))).Deduplicate()
	matches.Sort()
	for _, match := range matches {
		pointers = append(pointers, Pointer(match.Path.Pointer()))
	}
	return pointers
}

// leadingNames returns the field names that lead to the only part of the spec a query can read.
func leadingNames(path *jsonpath.Path) (names []string) {
	if strings.Count(path.String(), "$") > 1 { // a filter may refer to the root
		return nil
	}
	for _, segment := range path.Query().Segments() {
		if segment.IsDescendant() || len(segment.Selectors()) != 1 {
			break
		}
		name, ok := segment.Selectors()[0].(spec.Name)
		if !ok {
			break
		}
		names = append(names, string(name))
	}
	return names
}

// hyphenatedName matches a string, or a name with a hyphen after one or two dots.
var hyphenatedName = regexp.MustCompile(`'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|\.\.?[\pL_][\pL\d_]*(?:-+[\pL\d_]+)+`)

// bracketHyphenatedNames rewrites @.x-internal as @['x-internal']. RFC 9535 requires the brackets,
// but many overlays omit them.
func bracketHyphenatedNames(query string) string {
	return hyphenatedName.ReplaceAllStringFunc(query, func(match string) string {
		name := strings.TrimLeft(match, ".")
		switch len(match) - len(name) {
		case 0:
			return match
		case 1:
			return "['" + name + "']"
		}
		return "..['" + name + "']"
	})
}

// plainAlong is like plain, but omits everything off a path of field names, so that an action on
// one operation doesn't convert the whole spec.
func (n *Node) plainAlong(names []string) any {
	if len(names) == 0 {
		return n.plain()
	}
	fields := map[string]any{}
	if next := n.Get(names[0]); next != nil {
		fields[names[0]] = next.plainAlong(names[1:])
	}
	return fields
}

// plain converts n to the generic encoding/json representation that package jsonpath works on.
func (n *Node) plain() any {
	switch n.Kind {
	case Object:
		fields := make(map[string]any, len(n.Fields))
		for name, value := range n.Members() {
			fields[name] = value.plain()
		}
		return fields
	case Array:
		elements := make([]any, len(n.Items))
		for i, item := range n.Items {
			elements[i] = item.plain()
		}
		return elements
	case String:
		return n.Text
	case Number:
		return json.Number(n.Text)
	case Bool:
		return n.True()
	}
	return nil
}

// merge merges objects recursively and concatenates arrays. Any other update replaces n.
func (n *Node) merge(update *Node) {
	isContainer := n.Kind == Object || n.Kind == Array
	if !isContainer || n.Kind != update.Kind {
		*n = *update
		return
	}
	n.loadErr = cmp.Or(n.loadErr, update.loadErr)
	n.Items = append(n.Items, update.Items...)
	for name, value := range update.Members() {
		if existing := n.Get(name); existing != nil {
			existing.merge(value)
		} else {
			n.Set(name, value)
		}
	}
}

// removeAll removes nodes from n, at any depth.
func (n *Node) removeAll(nodes map[*Node]bool) {
	n.deleteFields(func(f Field) bool { return nodes[f.Value] })
	n.Items = slices.DeleteFunc(n.Items, func(item *Node) bool { return nodes[item] })
	for _, value := range n.Members() {
		value.removeAll(nodes)
	}
	for _, item := range n.Items {
		item.removeAll(nodes)
	}
}
