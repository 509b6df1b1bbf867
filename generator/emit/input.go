package emit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/media"
	"github.com/onceberg/onceberg/generator/internal/reads"
	"github.com/onceberg/onceberg/generator/plan"
)

// field is a field of an input struct or a model.
type field struct {
	Name, Type string
	// Tag and Comment show where the value comes from.
	Tag, Comment string
	// Description is the parameter's description in the spec. It may be empty.
	Description string
	// IsDeprecated is true if the spec marks the parameter as deprecated.
	IsDeprecated bool
	// Read is the Go expression that the handler uses to read the value.
	Read string
	// Default is the JSON value that the field's getter returns when the field is nil, or "".
	Default string
	// IsString is true if the value has a string type.
	IsString bool

	mediaTypes []string // of a body
}

// removeUntypedInputs strips the schemas of parameters and forms whose Go type doesn't depend on
// them, so that oapi-codegen declares no types for them.
func removeUntypedInputs(d *document.Document, p *plan.Plan) {
	for _, op := range p.Operations {
		item := d.Root.At("paths", op.Path)
		node := item.Get(strings.ToLower(op.Method))
		if op.FormAsValues || op.FormAsJSON {
			d.Resolve(node.Get("requestBody")).At("content", plan.FormType).Delete("schema", "encoding")
		}
		for key, parameter := range reads.Parameters(d, op) {
			if op.Parameters[key].Type != plan.AsSchema {
				parameter.Delete("content", "style")
				parameter.Set("schema", document.NewObject("type", "string"))
			}
		}
	}
}

// parameterFields returns a uniquely named field for each parameter.
func parameterFields(op plan.Operation, parameters []codegen.ParameterDefinition, bodies []field) []field {
	var fields []field
	for _, p := range parameters {
		f := parameterField(p, op.Parameters[parameterKey(p)])
		for slices.ContainsFunc(slices.Concat(fields, bodies), func(other field) bool { return other.Name == f.Name }) {
			f.Name += capitalize(p.In) // such as IdQuery, if the path has an id too
		}
		fields = append(fields, f)
	}
	return fields
}

// parameterField returns the input field for a parameter. Its struct tag names the parameter.
func parameterField(p codegen.ParameterDefinition, style plan.Parameter) field {
	f := field{Name: p.GoName(), Type: p.TypeDef(), Description: p.Spec.Description, IsDeprecated: p.Spec.Deprecated}
	source := parameterSource(p, style)
	isPercentEncoded := p.In == "path" || p.In == "cookie"
	switch {
	case style.Type == plan.AsStrings:
		f.Type = "[]string"
	case style.Type == plan.AsString && style.Exploded:
		f.Comment = "all cookies, because each property is a cookie"
	case style.Type == plan.AsString && isPercentEncoded:
		f.Comment = "as sent, with percent-encoding"
		source += ".Encoded()"
	}

	var method string
	element, isList := strings.CutPrefix(f.Type, "[]")
	switch {
	case style.Type == plan.AsValues && p.Required:
		f.Type = "url.Values"
		method = "RequiredValues"
	case style.Type == plan.AsValues:
		f.Type = "url.Values"
		method = "Values"
	case p.Required:
		method = "Required[" + f.Type + "]"
	case isList:
		method = "OptionalList[" + element + "]"
	default:
		method = "Optional[" + f.Type + "]"
		f.Type = "*" + f.Type
	}
	if style.Default != "" && !p.Required {
		f.Comment = strings.TrimPrefix(f.Comment+"; "+withDefault("", style.Default), "; ")
		// The other types hold the text as it was sent.
		if style.Type == plan.AsSchema || style.Type == plan.AsStrings {
			f.Default = style.Default
			f.IsString = isString(p.Schema)
		}
	}
	f.Tag = fmt.Sprintf("%s:%q", p.In, p.ParamName)
	f.Read = source + "." + method + "()"
	return f
}

// parameterKey returns the key of a parameter in plan.Operation.Parameters.
func parameterKey(p codegen.ParameterDefinition) string { return p.In + " " + p.ParamName }

// parameterSource returns the Go expression for a codec.Parameter.
func parameterSource(p codegen.ParameterDefinition, style plan.Parameter) string {
	if style.Type == plan.AsString && style.Exploded {
		return `request.Header("Cookie")`
	}
	source := fmt.Sprintf("request.%s(%q)", capitalize(p.In), p.ParamName)
	if p.IsJson() {
		source += ".JSON()"
	}
	if style.Separator != "" {
		source += fmt.Sprintf(".Split(%q)", style.Separator)
	}
	if style.SplitDecoded {
		source += ".SplitDecoded(" + quoteList(style.Whole) + ")"
	}
	if style.Exploded {
		source += ".Exploded(" + quoteList(style.Others) + ")"
	}
	if style.AllowReserved {
		source += ".AllowReserved()"
	}
	acceptsAnyText := p.TypeDef() == "string" && style.Shape == "" && !p.IsJson()
	if p.Spec.AllowEmptyValue && !acceptsAnyText {
		source += ".AllowEmpty()"
	}
	if style.Shape != "" {
		source += fmt.Sprintf(".Check(%q)", style.Shape)
	}
	return source
}

// bodyGroup holds the request body media types that share an input field.
type bodyGroup struct {
	name, goType, shape string
	isApart             bool
	mediaTypes          []string
}

// groupBodies groups a request body's media types by Go type. Plain text is kept apart from a JSON
// string, and a raw form from raw JSON.
func groupBodies(p plan.Operation, op codegen.OperationDefinition) []*bodyGroup {
	var groups []*bodyGroup
	for _, body := range op.Bodies {
		if body.ContentType == standInType {
			continue
		}
		goType := bodyType(body.ContentType, body.Schema)
		shape := p.Shapes[body.ContentType]
		if media.IsUnofficialJSON(body.ContentType) { // addJSONBody checks it
			shape = ""
		}
		isApart := body.ContentType == plan.TextType
		if body.ContentType == plan.FormType && p.FormAsValues {
			goType = "url.Values"
		} else if body.ContentType == plan.FormType && p.FormAsJSON {
			goType, isApart = "json.RawMessage", true
		}
		i := slices.IndexFunc(groups, func(g *bodyGroup) bool { return g.goType == goType && g.isApart == isApart })
		if i < 0 {
			i = len(groups)
			groups = append(groups, &bodyGroup{name: body.NameTag + "Body", goType: goType, shape: shape, isApart: isApart})
		}
		if groups[i].shape != shape { // different schemas have the same Go type, such as raw JSON
			groups[i].shape = ""
		}
		groups[i].mediaTypes = append(groups[i].mediaTypes, body.ContentType)
	}
	return groups
}

// bodyFields returns the input fields for the request body. The handler sets the one that matches
// the request's media type.
func bodyFields(groups []*bodyGroup, required bool) []field {
	var fields []field
	needsType := false // the field alone doesn't reveal the media type or its parameters
	for _, g := range groups {
		mediaTypes := strings.Join(g.mediaTypes, " ")
		arguments := []string{g.shape}
		f := field{Name: "Body", Type: "*" + g.goType, mediaTypes: g.mediaTypes}
		if mediaTypes != "application/json" || len(groups) > 1 {
			arguments = append(arguments, g.mediaTypes...)
			f.Comment = "the body for " + quoteList(g.mediaTypes)
		}
		call := "request.OptionalBody[%s](%s)"
		if len(groups) > 1 {
			f.Name = g.name
			call = "content.As[%s](%s)"
		} else if required {
			f.Type = g.goType
			call = "request.Body[%s](%s)"
		}
		f.Read = fmt.Sprintf(call, g.goType, quoteList(arguments))
		fields = append(fields, f)

		hasSeveralTypes := len(g.mediaTypes) > 1 || strings.Contains(mediaTypes, "*")
		hasBoundary := strings.Contains(mediaTypes, "multipart/")
		if hasSeveralTypes || hasBoundary {
			needsType = true
		}
	}
	if needsType {
		fields = append(fields, field{
			Name: "ContentType",
			Type: "*string",
			Tag:  `header:"Content-Type"`,
			Read: `request.Header("Content-Type").Optional[string]()`,
		})
	}
	return fields
}
