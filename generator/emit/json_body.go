package emit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/media"
	"github.com/onceberg/onceberg/generator/plan"
)

// A spec may spell JSON in several ways for one body. For example, ASP.NET lists application/json, text/json and
// application/*+json. These media types have different fields in the input. The field JSONBody has the body for all of them.

const jsonBodyField = "JSONBody"

// standInType is a media type that exists only to get a Go type from oapi-codegen, which declares none for text/json.
const standInType = "application/decoded+json"

// jsonTypes returns the media types whose bodies an operation checks as JSON. The first one gives JSONBody its schema.
func jsonTypes(op plan.Operation) []string {
	var usual, plain, others []string
	for _, mediaType := range slices.Sorted(maps.Keys(op.Shapes)) {
		switch {
		case media.Base(mediaType) == media.JSON:
			usual = append(usual, mediaType)
		case media.IsPlainJSON(mediaType):
			plain = append(plain, mediaType)
		case plan.IsJSON(mediaType):
			others = append(others, mediaType)
		}
	}
	return slices.Concat(usual, plain, others)
}

// addStandInBodies adds standInType to each request body whose JSONBody would have no Go type.
func addStandInBodies(d *document.Document, p *plan.Plan) {
	for _, op := range p.Operations {
		if types := jsonTypes(op); len(types) > 0 && media.IsUnofficialJSON(types[0]) {
			content := d.Resolve(d.Root.At("paths", op.Path, strings.ToLower(op.Method), "requestBody")).Get("content")
			content.Set(standInType, content.Get(types[0]).Clone())
		}
	}
}

// addJSONBody adds the field JSONBody to the input, or lets the existing field have all spellings of plain JSON.
func (o *operation) addJSONBody(bodies []codegen.RequestBodyDefinition) {
	types := jsonTypes(o.Operation)
	hasOtherSpelling := slices.ContainsFunc(types, func(t string) bool { return t != media.JSON && media.IsPlainJSON(t) })
	needsField := len(o.ContentTypes) > 0 || slices.ContainsFunc(types, media.IsUnofficialJSON)
	if !hasOtherSpelling || !needsField {
		return
	}

	goTypes := map[string]string{}
	for _, body := range bodies {
		goTypes[body.ContentType] = bodyType(body.ContentType, body.Schema)
	}
	goType := cmp.Or(goTypes[standInType], goTypes[types[0]])
	shape := o.Shapes[types[0]]
	content := "content"
	if o.ContentTypes == nil {
		content = "request.LastContent()"
	}

	var covered []string
	for _, mediaType := range types {
		hasSameMeaning := media.IsPlainJSON(mediaType) || goTypes[mediaType] == goType
		if hasSameMeaning && o.Shapes[mediaType] == shape {
			covered = append(covered, mediaType)
		} else if media.IsUnofficialJSON(mediaType) { // it has another schema, so it is only checked
			o.Checks = append(o.Checks, readBodyAs("json.RawMessage", content, o.Shapes[mediaType], mediaType))
		}
	}
	o.setJSONBody(field{
		Name: jsonBodyField, Type: "*" + goType, Read: readBodyAs(goType, content, shape, covered...), mediaTypes: covered,
		Tag:     fmt.Sprintf("body:%q shape:%q", strings.Join(covered, " "), shape),
		Comment: "the decoded body for " + strings.Join(covered, ", "),
	})
}

// setJSONBody adds a field to the input. If a field for a body has that name, it gets the further media types instead.
func (o *operation) setJSONBody(f field) {
	for i := range o.Input {
		old := &o.Input[i]
		if old.Name != f.Name || old.Type != f.Type || old.mediaTypes == nil {
			continue
		}
		if slices.ContainsFunc(old.mediaTypes, func(t string) bool { return !slices.Contains(f.mediaTypes, t) }) {
			f.Read = fmt.Sprintf("cmp.Or(%s, %s)", f.Read, old.Read) // the field also has a form, for example
		}
		old.Read = f.Read
		old.Comment = f.Comment
		return
	}
	for o.hasField(f.Name) {
		f.Name = "Decoded" + f.Name
	}
	o.Input = append(o.Input, f)
}

// readBodyAs returns the Go expression that decodes a body with one of the media types.
func readBodyAs(goType, content, shape string, mediaTypes ...string) string {
	return fmt.Sprintf("codec.BodyAs[%s](%s, %q, %s)", goType, content, shape, quoteList(mediaTypes))
}
