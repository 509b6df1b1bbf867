package document

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/generator/internal/errorlist"
)

var (
	supportedVersion = regexp.MustCompile(`^3(\.[012](\.[0-9]+(-[0-9A-Za-z.-]+)?)?)?$`)
	statusKey        = regexp.MustCompile(`^(default|[1-5]XX|[1-9][0-9][0-9])$`)
)

// OpenAPIVersion returns the version of OpenAPI that the spec uses.
func (d *Document) OpenAPIVersion() string { return d.Root.Get("openapi").Str() }

// Is31 reports whether the spec uses OpenAPI 3.1 schemas, which is also true of OpenAPI 3.2.
func (d *Document) Is31() bool { return d.OpenAPIVersion() >= "3.1" }

// IsIceberg reports whether the spec is Iceberg's or extends it.
func (d *Document) IsIceberg() bool {
	for path := range d.PathItems() {
		if strings.Contains(path, "/{prefix}/namespaces") {
			return true
		}
	}
	return d.Lookup(SchemaPointer("IcebergErrorResponse")) != nil
}

// Check returns the result of Problems as one error, or nil. It also rejects a spec without
// operations.
func (d *Document) Check() error {
	if problems := d.Problems(); len(problems) > 0 {
		return Join(problems)
	}
	return d.RequireOperations()
}

// RequireOperations returns an *Error if the spec has no operations.
func (d *Document) RequireOperations() error {
	for range d.Operations() {
		return nil
	}
	return d.Errorf("/paths", "the spec has no operations%s", d.indentationHint())
}

// indentationHint returns a suffix for an error if the file is indented with no-break spaces, which
// become part of its keys.
func (d *Document) indentationHint() string {
	for name := range d.Root.Members() {
		if strings.HasPrefix(name, string(noBreakSpace)) {
			return "; the file is indented with no-break spaces (U+00A0), so replace them"
		}
	}
	return ""
}

// Problems returns all errors in the spec, such as a value of the wrong type or a broken $ref.
func (d *Document) Problems() []*Error {
	c := &checker{Document: d, locator: d.Locator()}
	c.checkSubtree("spec", d.Root, "")
	return c.problems
}

// Distinct removes duplicate errors, which occur when several references or aliases lead to the
// same line.
func Distinct(problems []*Error) []*Error {
	seen := map[Error]bool{}
	return slices.DeleteFunc(slices.Clone(problems), func(e *Error) bool {
		key := Error{File: e.File, Line: e.Line, Column: e.Column, Problem: e.Problem}
		repeated := seen[key]
		seen[key] = true
		return repeated
	})
}

// Join returns an error that wraps the distinct problems, or nil. Its message lists the first 20
// and counts the rest. A single problem is returned as it is.
func Join(problems []*Error) error {
	if distinct := Distinct(problems); len(distinct) == 1 {
		return distinct[0]
	}
	return joinDistinct(problems)
}

func joinDistinct(problems []*Error) error {
	var all []error
	for _, problem := range Distinct(problems) {
		all = append(all, problem)
	}
	return errorlist.Join(all...)
}

// isSwagger reports whether the spec is Swagger that has not been converted yet.
func (d *Document) isSwagger() bool { return d.Root.Has("swagger") && !d.Root.Has("openapi") }

func (d *Document) checkVersion() *Error {
	version := d.Root.Get("openapi")
	switch {
	case d.isSwagger():
		if text := d.Root.Get("swagger").Text; text != "2.0" && text != "2" {
			return d.Errorf("/swagger", "Swagger version %q is not supported; use 2.0 or OpenAPI 3", text)
		}
		return nil
	case version == nil:
		return d.Errorf("", "not an OpenAPI spec: it has no openapi field%s", d.indentationHint())
	case version.Kind == Number:
		version.Kind = String // an unquoted 3.1
	}
	if !supportedVersion.MatchString(version.Text) {
		return d.Errorf("/openapi", "OpenAPI version %q is not supported; use 3.0, 3.1 or 3.2", version.Text)
	}
	return nil
}

// checker collects the errors in a spec.
type checker struct {
	*Document
	locator  *Locator
	problems []*Error
}

func (c *checker) fail(p Pointer, format string, args ...any) {
	c.problems = append(c.problems, c.locator.Errorf(p, format, args...))
}

func (c *checker) addLoadErrors(loadErrs ...*Error) {
	for _, loadErr := range loadErrs {
		loadErr.Operation = c.locator.operationUsing(loadErr.Pointer)
		c.problems = append(c.problems, loadErr)
	}
}

// checkSubtree checks that n and its descendants have the types that OpenAPI requires. valueType is
// the type of n, in the notation of objects. Extensions, examples and descriptions are ignored.
func (c *checker) checkSubtree(valueType string, n *Node, p Pointer) {
	isBooleanSchema := valueType == "schema" && n.Kind == Bool
	if valueType == "" || isBooleanSchema {
		return
	}
	_, isCollection := elementType(valueType)
	want := kindOf(valueType)
	switch {
	case n.loadErr != nil && n.Kind != Object:
		c.addLoadErrors(n.loadErr.at(p))
	case want != 0 && n.Kind != want && strings.ContainsRune(n.Text, noBreakSpace):
		c.fail(p, "expected %s, got a string with a no-break space (U+00A0)", want.WithArticle())
	case want != 0 && n.Kind != want:
		c.fail(p, "expected %s, got %s", want.WithArticle(), n.Kind.WithArticle())
	case !isCollection && objects[valueType] == nil:
		c.checkValue(valueType, n, p)
	default:
		if n.loadErr != nil {
			c.addLoadErrors(n.loadErr.at(p))
		}
		if !isCollection {
			c.checkObject(valueType, n, p)
		}
		for name, value := range n.Members() {
			c.checkSubtree(childType(valueType, name), value, p.To(name))
		}
		for i, item := range n.Items {
			c.checkSubtree(childType(valueType, ""), item, p.Index(i))
		}
	}
}

// checkValue checks a value that contains no OpenAPI objects.
func (c *checker) checkValue(valueType string, n *Node, p Pointer) {
	c.addLoadErrors(findLoadErrors(n, p)...)
	switch valueType {
	case "count":
		if _, err := strconv.ParseUint(n.Text, 10, 64); err != nil {
			c.fail(p, "expected a non-negative integer, got %s", n.Text)
		}
	case "type":
		types := []string{"array", "boolean", "integer", "null", "number", "object", "string"}
		names := n.Strings()
		hasOnlyStrings := len(names) == max(1, len(n.Items))
		hasUnknownName := slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(types, name) })
		if !hasOnlyStrings || hasUnknownName {
			c.fail(p, "%s is not a valid type; valid types are %s", n.JSON(), strings.Join(types, ", "))
		}
	}
}

// checkObject checks an object's required and unsupported fields, and its references.
func (c *checker) checkObject(object string, n *Node, p Pointer) {
	for name := range strings.FieldsSeq(requiredFields[object]) {
		if !n.Has(name) && !n.Has("$ref") {
			c.fail(p, "the %s has no %s", object, name)
		}
	}
	for name := range strings.FieldsSeq(unsupportedFields[object]) {
		if n.Has(name) && c.OpenAPIVersion() >= "3.2" {
			c.fail(p.To(name), "%s is new in OpenAPI 3.2 and is not supported", name)
		}
	}
	if hasRef(n) && n.Get("$ref").loadErr == nil {
		c.checkRef(object, n, p.To("$ref"))
	}
	switch object {
	case "parameter":
		if in := n.Get("in").Str(); in != "" && !slices.Contains([]string{"path", "query", "header", "cookie"}, in) {
			c.fail(p.To("in"), "a parameter in %q is not supported; use path, query, header or cookie", in)
		}
	case "responses":
		for status := range n.Members() {
			if strings.HasPrefix(status, "2") && !statusKey.MatchString(status) {
				c.fail(p.To(status), "%q is not a status code such as 200 or 2XX", status)
			}
		}
	case "discriminator":
		for value, target := range n.Get("mapping").Members() {
			if target.Kind == String && target.loadErr == nil && c.Lookup(SchemaPointer(SchemaName(target.Text))) == nil {
				c.fail(p.To("mapping", value), "the discriminator value %q maps to %q, which is not a schema", value, target.Text)
			}
		}
	}
}

// checkRef checks that an object's $ref points to a component in the right section.
func (c *checker) checkRef(object string, n *Node, at Pointer) {
	ref := n.Get("$ref").Str()
	target, _ := n.Ref()
	tokens := target.Tokens()
	switch {
	case len(tokens) != 3 || tokens[0] != "components" || !canRefer(object, tokens[1]):
		c.fail(at, "$ref %q does not resolve to a %s in #/components", ref, object)
	case c.Lookup(target) == nil:
		c.fail(at, "$ref %q refers to a missing component", ref)
	case c.isCircularRef(n):
		c.fail(at, "circular $ref %q", ref)
	case object == "header" && tokens[1] == "parameters" && c.Resolve(n).Get("in").Str() != "header":
		c.fail(at, "%s is not a header", ref)
	}
}

// isCircularRef reports whether a $ref chain returns to start or is too long to follow.
func (c *checker) isCircularRef(start *Node) bool {
	chain := []*Node{start}
	for len(chain) < maxRefs {
		target, ok := chain[len(chain)-1].Ref()
		next := c.Lookup(target)
		if !ok || slices.Contains(chain, next) {
			return next == start
		}
		chain = append(chain, next)
	}
	return true
}

// kindOf returns the JSON kind of a type from objects, or 0 if it allows several.
func kindOf(valueType string) Kind {
	switch {
	case valueType == "" || valueType == "any" || valueType == "type":
		return 0
	case valueType == "string":
		return String
	case valueType == "boolean":
		return Bool
	case valueType == "number" || valueType == "count":
		return Number
	case valueType == "array" || valueType[0] == '[':
		return Array
	}
	return Object
}

// canRefer reports whether a $ref in an object, such as a response, may point into a section of
// #/components. Headers may refer to parameters because Iceberg's spec does so; package repair
// fixes that.
func canRefer(object, section string) bool {
	if object == "header" && section == "parameters" {
		return true
	}
	return object != "path item" && fieldType("components", section) == "{"+object+"}"
}
