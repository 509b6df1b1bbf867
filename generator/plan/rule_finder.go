package plan

import (
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/internal/iceberg"
)

// ruleFinder infers an operation's rule from the spec's paths and schemas.
type ruleFinder struct {
	*builder
	plan       *Plan
	operations *Index
	// schemas ignores the raw setting, so it also sees schemas that are raw JSON in Go.
	schemas *flattener
}

// find returns an operation's rule, or an error that explains why it has none.
func (f ruleFinder) find(op Operation) (Rule, error) {
	if standard, base, ok := iceberg.Recognize(op.Method, op.Path); ok {
		return f.recognized(op, standard, base)
	}
	// In a non-Iceberg API, the guard couldn't even tell a missing object from a missing route.
	if !f.isIceberg || !op.Mutates() {
		return Rule{}, errors.New("it is not a catalog mutation")
	}
	if standard := iceberg.Identify(op.ID, op.Method, op.Path); standard.IsKnown() {
		return Rule{Effect: standard.Effect.String(), Source: sourceIceberg, IsByID: true}, nil
	}
	rule, err := f.derive(op)
	if err != nil {
		return Rule{}, err
	}
	if resolved, err := rule.resolve(op); err != nil || !resolved.IsPartial() {
		return Rule{}, errors.New("its path does not match the path of a load operation")
	}
	rule.Source = sourceDerived
	return rule, nil
}

// recognized returns the rule for an operation whose method and path match one of Iceberg's.
func (f ruleFinder) recognized(op Operation, standard iceberg.Operation, base string) (Rule, error) {
	// Iceberg's spec documents the operations under /v1, so they keep their rule even if the server
	// implements the load elsewhere.
	isOriginal := iceberg.Identify(op.ID, op.Method, op.Path).IsKnown()
	switch {
	case !f.isIceberg && !isOriginal:
		return Rule{}, errors.New("it belongs to a non-Iceberg API")
	case standard.Effect == iceberg.NoChange && op.Idempotent:
		return Rule{}, errors.New("it normally takes no key, so the effect of its handler is unknown")
	case standard.Effect == iceberg.NoChange:
		return Rule{Effect: standard.Effect.String(), Source: sourceIceberg}, nil
	}

	// A load from another API version may not see the same objects.
	load, err := f.loadAt(base + standard.Read)
	if err == nil {
		err = f.checkShapes(op, standard.Rule, load)
	}
	if err != nil && !(isOriginal && f.isIceberg) {
		return Rule{}, err
	}
	rule := f.newRule(op, standard.Effect, standard.Name, load)
	switch rule.Source = sourceIceberg; {
	case !standard.ReturnsObject():
		rule.Returns = nil
	case isOriginal && standard.Response == iceberg.Loaded:
		rule.Returns = []string{iceberg.AllMembers}
	case isOriginal && rule.Returns == nil:
		rule.Returns = []string{"metadata"}
	}
	return rule, nil
}

// derive infers a rule from three simple patterns: a DELETE, a commit-style body, and a POST with a
// name. It guesses an effect only where that can change a response: a drop needs a UUID to be run
// again, and a create is never run again.
func (f ruleFinder) derive(op Operation) (Rule, error) {
	body := f.requestProperties(op)
	switch {
	case op.Method == http.MethodDelete:
		load, err := f.loadAt(op.Path)
		if err == nil && f.uuidProperty(load) == "" {
			err = fmt.Errorf("the metadata that %s returns does not include the object's UUID", load.ID)
		}
		return f.newRule(op, iceberg.Drop, iceberg.InPath, load), err
	case slices.Contains(body, "requirements") && slices.Contains(body, "updates"):
		load, err := f.loadAt(op.Path)
		return f.newRule(op, iceberg.Update, iceberg.InPath, load), err
	case op.Method != http.MethodPost || !slices.Contains(body, "name"):
		return Rule{}, errors.New("its effect cannot be inferred from its method and body")
	}
	load, err := f.loadAt(op.Path + "/{name}")
	// The server may generate a parameter such as {id}, in which case the guard would read the
	// wrong object.
	parameter := strings.TrimRight(strings.TrimSuffix(strings.ToLower(strings.Trim(path.Base(load.Path), "{}")), "name"), "-_")
	if err == nil && parameter != "" && !isNamedAfter(path.Base(op.Path), parameter) {
		err = fmt.Errorf("the last parameter of %s may not be the name in the body", load.ID)
	}
	return f.newRule(op, iceberg.Opaque, iceberg.InBody, load), err
}

// isNamedAfter reports whether collection is the plural of kind, as "policies" is of "policy". It
// may have a prefix, as in "generic-tables" for "table".
func isNamedAfter(collection, kind string) bool {
	plain := strings.NewReplacer("-", "", "_", "")
	collection = plain.Replace(strings.ToLower(collection))
	kind = plain.Replace(kind)
	return slices.ContainsFunc([]string{kind + "s", kind + "es", strings.TrimSuffix(kind, "y") + "ies"}, func(plural string) bool {
		return strings.HasSuffix(collection, plural)
	})
}

// loadAt returns the GET operation with the given path. On error, only the result's Path is set.
func (f ruleFinder) loadAt(template string) (Operation, error) {
	if op, ok := f.operations.FindGet(template); ok {
		return op, nil
	}
	return Operation{Path: template}, fmt.Errorf("the generated operations do not include GET %s", template)
}

func (f ruleFinder) newRule(op Operation, effect iceberg.Effect, name iceberg.Naming, load Operation) Rule {
	rule := Rule{Effect: effect.String(), Name: name.String(), Load: load.Path, LoadID: load.ID}
	_, read := iceberg.SplitBase(load.Path)
	kind := iceberg.KindOf(read)
	isPartial := iceberg.Rule{Effect: effect, Kind: kind, Read: read}.IsPartial()
	if kind == iceberg.Other {
		rule.UUID = f.uuidProperty(load)
	}
	returned := f.success(op).propertyNames()
	loaded := f.success(load).propertyNames()
	shared := slices.DeleteFunc(slices.Clone(returned), func(property string) bool { return !slices.Contains(loaded, property) })
	switch {
	case effect == iceberg.Drop, effect == iceberg.Plan, !slices.Contains(shared, "metadata"):
	case slices.Equal(returned, loaded):
		rule.Returns = []string{iceberg.AllMembers}
	// In any other case, permission to load the object doesn't cover the whole response.
	case slices.Equal(returned, shared), !isPartial:
		rule.Returns = shared
	}
	return rule
}

// uuidProperty returns the property of a load's metadata that holds the object's UUID: either
// "uuid" or one named after the object, such as "function-uuid" for /functions/{function}. Other
// UUIDs may belong to a parent and stay the same when the object is recreated.
func (f ruleFinder) uuidProperty(load Operation) string {
	if !strings.HasSuffix(load.Path, "}") {
		return ""
	}

	collection := path.Base(path.Dir(load.Path))
	for _, property := range f.metadataProperties(load) {
		kind, hasKind := strings.CutSuffix(property, "-uuid")
		namesObject := hasKind && isNamedAfter(collection, kind)
		if property == "uuid" || namesObject {
			return property
		}
	}
	return ""
}

// checkShapes returns an error if the request or the load's response lacks a property that the
// guard reads for rule.
func (f ruleFinder) checkShapes(op Operation, rule iceberg.Rule, load Operation) error {
	var needed []string
	switch {
	case rule.Name == iceberg.InBody && rule.Kind == iceberg.Namespace:
		needed = []string{"namespace"}
	case rule.Name == iceberg.InBody:
		needed = []string{"name"}
	case rule.Name == iceberg.InSourceAndDestination:
		needed = []string{"source", "destination"}
	case rule.Name == iceberg.InChanges:
		needed = []string{"table-changes"}
	case rule.Effect == iceberg.Commit, rule.Effect == iceberg.Replace, rule.Effect == iceberg.SetProperties:
		needed = []string{"updates"}
	}
	for _, property := range needed {
		if !slices.Contains(f.requestProperties(op), property) {
			return fmt.Errorf("the body of %s has no property %q", op.ID, property)
		}
	}
	property := map[iceberg.Kind]string{iceberg.Namespace: "namespace", iceberg.Table: "metadata", iceberg.View: "metadata"}[rule.Kind]
	if property != "" && !slices.Contains(f.success(load).propertyNames(), property) {
		return fmt.Errorf("the response of %s has no property %q", load.ID, property)
	}
	return nil
}

func (f ruleFinder) requestProperties(op Operation) []string {
	return f.jsonBody(operationPointer(op).To("requestBody")).propertyNames()
}

func (f ruleFinder) success(op Operation) flatSchema {
	return f.jsonBody(operationPointer(op).To("responses", strconv.Itoa(op.Status)))
}

func (f ruleFinder) metadataProperties(load Operation) []string {
	return f.schemas.child(f.success(load), "properties", "metadata").propertyNames()
}

// jsonBody returns the JSON schema of a request body or response, or an empty schema if it has
// none.
func (f ruleFinder) jsonBody(at document.Pointer) flatSchema {
	at, holder := f.read.ResolveAt(at)
	for mediaType := range holder.Get("content").Members() {
		if IsJSON(mediaType) {
			return f.schemas.flatten(at.To("content", mediaType, "schema"))
		}
	}
	return flatSchema{}
}
