package document

import (
	"cmp"
	"slices"
	"strings"

	"github.com/getkin/kin-openapi/openapi2"
	"github.com/getkin/kin-openapi/openapi2conv"
	"github.com/getkin/kin-openapi/openapi3"

	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/internal/media"
)

// convertOperation converts an operation. inherited holds its path item's body and form parameters.
func (c *swaggerConverter) convertOperation(operation *Node, inherited []*Node, at Pointer) {
	own := c.convertParameters(operation, at)
	item := &openapi2.PathItem{Parameters: outlines(inherited)}
	v3, err := openapi2conv.ToV3Operation(nil, item, &openapi2.Operation{Parameters: outlines(own)}, nil)
	if err != nil {
		operation.setLoadError("%v; keep only one body, or list the operation under except to omit it", err)
		c.spec.Unconverted = append(c.spec.Unconverted, at)
	} else if v3.RequestBody != nil {
		operation.Set("requestBody", c.convertBody(operation, slices.Concat(inherited, own), at))
	}

	produces := c.mediaTypes(operation, "produces")
	inheritsTypes := slices.Equal(produces, c.mediaTypes(nil, "produces"))
	for status, response := range c.inline(operation.Get("responses")).Members() {
		if !strings.HasPrefix(status, "x-") && (!inheritsTypes || !c.keepsRef(response, "responses")) {
			c.convertResponse(c.inline(response), produces, at)
		}
	}
	operation.Delete("consumes", "produces", "schemes")
}

// keepsRef reports whether n can remain a $ref, because its target is converted as a component. The
// operations then share its Go types.
func (c *swaggerConverter) keepsRef(n *Node, section string) bool {
	if !hasRef(n) || slices.ContainsFunc(n.Fields, Field.isUpdate) {
		return false
	}
	target, at := c.resolve(n.Get("$ref"), 0)
	if target == nil {
		return true // Check reports it
	}
	component, _ := c.find(c.spec.File, Pointer("").To(section, at.Last()), 0)
	return target == component && !hasRef(target) && !c.dependsOnOperation(target)
}

// dependsOnOperation reports whether a shared parameter or response can be converted only with an
// operation's media types. Each operation then gets a copy.
func (c *swaggerConverter) dependsOnOperation(n *Node) bool {
	return isInBody(n) || c.typeOf(n.Get("schema")) == "file"
}

// mediaTypes returns an operation's consumes or produces list, or else the spec's, or else JSON.
func (c *swaggerConverter) mediaTypes(operation *Node, field string) []string {
	const maxTypes = 100 // each gets a copy of the schema
	owner := c.spec.Root
	if list := operation.Get(field); list != nil && list.Kind != Null {
		owner = operation
	}
	list := c.inline(owner.Get(field))
	names := list.Strings()
	if list != nil && (list.Kind == Object || len(list.Items) > min(len(names), maxTypes)) {
		list.setLoadError("%s must be a list of at most %d media types", field, maxTypes)
		owner.loadErr = list.loadErr
		names = nil
	}
	if len(names) == 0 {
		return []string{media.JSON}
	}
	return names
}

func isInBody(parameter *Node) bool {
	in := parameter.Get("in").Str()
	return in == "body" || (in == "formData" && parameter.Has("name"))
}

// outlines returns the fields that identify each parameter.
func outlines(parameters []*Node) (list openapi2.Parameters) {
	for _, p := range parameters {
		list = append(list, &openapi2.Parameter{In: p.Get("in").Str(), Name: p.Get("name").Str()})
	}
	return list
}

// convertParameters converts the parameters of a path item or operation, except for the body and
// form parameters, which it removes and returns.
func (c *swaggerConverter) convertParameters(owner *Node, at Pointer) (inBody []*Node) {
	list := c.inline(owner.Get("parameters"))
	for _, p := range list.Elements() {
		switch {
		case c.keepsRef(p, "parameters"):
		case isInBody(c.inline(p)):
			inBody = append(inBody, p)
		default:
			c.convertParameter(p, at)
		}
	}
	if len(inBody) > 0 {
		list.Items = slices.DeleteFunc(list.Items, isInBody)
	}
	return inBody
}

// convertParameter moves the type of a parameter or header into a schema, and replaces its
// collectionFormat with a style. at locates warnings.
func (c *swaggerConverter) convertParameter(p *Node, at Pointer) {
	if p.Kind != Object || p.Has("content") {
		return
	}
	format := cmp.Or(p.Get("collectionFormat"), NewString("csv"))
	p.Delete("collectionFormat")
	schema := p.object("schema")
	p.deleteFields(func(f Field) bool {
		isNullable := f.Name == "x-nullable" || f.Name == "x-isnullable"
		isKeyword := isNullable || !isKnownField("parameter", f.Name)
		if isKeyword {
			schema.Set(f.Name, f.Value)
		}
		return isKeyword
	})
	if c.typeOf(schema) != "array" || p.Has("style") {
		return
	}

	if inner := schema.Get("items"); c.typeOf(inner) == "array" {
		c.warn(inner, at, "the inner lists are passed as sent, because OpenAPI 3 has no style for them; split them in your function")
	}
	list := &openapi2.Parameter{In: "query", Type: &openapi3.Types{"array"}, CollectionFormat: format.Text}
	v3, _, _, _ := openapi2conv.ToV3Parameter(nil, list, nil) // cannot fail for a query parameter
	in := p.Get("in").Str()
	if format.Text == "csv" && (in == "query" || in == "path") {
		p.Set(extension.SplitDecoded, NewBool(true))
	}
	switch hasStyles := in == "query" || in == "formData"; {
	case hasStyles && v3.Value.Style != "":
		p.Set("style", NewString(v3.Value.Style))
		p.addMissingFields(NewObject("explode", NewBool(*v3.Value.Explode)))
	case in == "formData" && format.Text == "tsv":
		p.addMissingFields(NewObject("style", extension.TabDelimited, "explode", NewBool(false)))
	case format.Text != "csv":
		c.warn(format, at, "the list is one unchecked string in Go, because OpenAPI 3 has no style for the collectionFormat %q here; "+
			"split it in your function, or use csv", format.Text)
		p.Set("schema", NewObject("type", "string"))
	}
}

// convertBody returns the request body for a body parameter or a list of form parameters. A
// parameter overrides an earlier one with the same name.
func (c *swaggerConverter) convertBody(operation *Node, parameters []*Node, at Pointer) *Node {
	body := parameters[len(parameters)-1].Clone()
	if body.Get("in").Str() == "formData" {
		return c.convertForm(operation, parameters, at)
	}
	if !body.Has("schema") && body.Has("type") {
		c.convertParameter(body, at)
	}
	body.Set("content", c.newContent(c.mediaTypes(operation, "consumes"), NewObject("schema", body.object("schema"))))
	body.Delete("name", "in", "schema")
	return body
}

func (c *swaggerConverter) convertForm(operation *Node, parameters []*Node, at Pointer) *Node {
	fields := NewObject()
	for _, p := range parameters {
		fields.Set(p.Get("name").Text, p.Clone())
	}
	required := NewArray()
	encoding := NewObject()
	formType := media.Form
	for name, p := range fields.Members() {
		if p.Get("type").Str() == "file" || p.At("items", "type").Str() == "file" {
			formType = media.Multipart
		}
		c.convertParameter(p, at)
		if flag := p.Get("required"); flag.True() {
			required.Items = append(required.Items, NewString(name))
		} else if flag != nil && flag.Kind != Bool {
			p.setLoadError("required must be true or false")
		}
		if explode := p.Get("explode"); explode != nil && !explode.True() {
			encoding.Set(name, NewObject("style", cmp.Or(p.Get("style"), NewString("form")), "explode", explode))
			encoding.Get(name).SetPosition(p)
		}
		if p.Get("allowEmptyValue").True() { // handlers read a blank nullable field as null
			p.Set("nullable", NewBool(true))
		}
		schema := p.object("schema")
		p.Delete("name", "in", "required", "allowEmptyValue", "style", "explode", "schema")
		p.addMissingFields(schema)
	}

	// Specs often declare JSON for all operations, but a form parameter is always sent in a form.
	isOther := func(name string) bool { return media.Base(name) != media.Form && media.Base(name) != media.Multipart }
	consumes := slices.DeleteFunc(c.mediaTypes(operation, "consumes"), isOther)
	own := operation.Get("consumes").Strings()
	if len(consumes) == 0 {
		c.warn(parameters[0], at, "the form is accepted only as %s, because consumes lists no media type for forms; add one", formType)
		consumes = []string{formType}
	} else if i := slices.IndexFunc(own, isOther); i >= 0 {
		c.warn(parameters[0], at, "%s gets 415, because form parameters are read only from forms; "+
			"declare the fields in a body parameter instead, or remove it from consumes", own[i])
	}
	form := NewObject("schema", NewObject("type", "object", "properties", fields, "required", required), "encoding", encoding)
	return NewObject("required", NewBool(len(required.Items) > 0), "content", c.newContent(consumes, form))
}

func (c *swaggerConverter) convertResponse(response *Node, produces []string, at Pointer) {
	for _, header := range c.inline(response.Get("headers")).Members() {
		c.convertParameter(c.inline(header), at)
	}
	schema := response.Get("schema")
	if schema == nil {
		if response.Has("type") || response.HasStructure() {
			c.warn(response, at, "the response has no body in Go, because it is written as a schema; move that under the key schema")
		}
		return
	}
	if c.typeOf(schema) == "file" { // as JSON, the file would be sent as a quoted string
		produces = slices.DeleteFunc(slices.Clone(produces), media.IsJSON)
	}
	if len(produces) == 0 {
		produces = []string{"application/octet-stream"}
		c.warn(schema, at, "the file is sent as %s, because produces lists no media type other than JSON; add one", produces[0])
	}
	response.Delete("schema")
	response.Set("content", c.newContent(produces, NewObject("schema", schema)))
}

// typeOf returns the type of a schema, or of the definition that it refers to.
func (c *swaggerConverter) typeOf(schema *Node) string {
	if hasRef(schema) {
		schema, _ = c.resolve(schema.Get("$ref"), 0)
	}
	return schema.Get("type").Str()
}

// newContent returns a content object with a copy of value for each media type.
func (c *swaggerConverter) newContent(mediaTypes []string, value *Node) *Node {
	content := NewObject()
	for _, name := range mediaTypes {
		c.copied += value.size()
		if c.isTooLarge() {
			break
		}
		content.Set(name, value.Clone())
	}
	return content
}
