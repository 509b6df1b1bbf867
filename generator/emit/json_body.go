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

// A spec may list several JSON media types for one body; ASP.NET, for example, lists
// application/json, text/json and application/*+json. They get separate input fields, so JSONBody
// holds the decoded body whichever one was used.

const jsonBodyField = "JSONBody"

// standInType is a fake media type that makes oapi-codegen declare a Go type, which it doesn't do
// for text/json.
const standInType = "application/decoded+json"

// jsonTypes returns the media types that an operation validates as JSON. The first determines the
// schema of JSONBody.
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

// addJSONBody adds the JSONBody field to the input, or extends an existing one to cover all plain
// JSON media types.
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
		} else if media.IsUnofficialJSON(mediaType) { // different schema, so only validate it
			o.Checks = append(o.Checks, readBodyAs("json.RawMessage", content, o.Shapes[mediaType], mediaType))
		}
	}
	o.setJSONBody(field{
		Name: jsonBodyField, Type: "*" + goType, Read: readBodyAs(goType, content, shape, covered...), mediaTypes: covered,
		Comment: "the decoded body for " + quoteList(covered),
	})
}

// setJSONBody adds f to the input. If there already is a body field with the same name and type,
// that field takes on f's media types instead.
func (o *operation) setJSONBody(f field) {
	for i := range o.Input {
		old := &o.Input[i]
		if old.Name != f.Name || old.Type != f.Type || old.mediaTypes == nil {
			continue
		}
		if slices.ContainsFunc(old.mediaTypes, func(t string) bool { return !slices.Contains(f.mediaTypes, t) }) {
			// The existing field accepts other media types too, such as a form.
			f.Read = fmt.Sprintf("cmp.Or(%s, %s)", f.Read, old.Read)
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

// readBodyAs returns the Go expression that decodes a body if it has one of mediaTypes.
func readBodyAs(goType, content, shape string, mediaTypes ...string) string {
	return fmt.Sprintf("%s.As[%s](%q, %s)", content, goType, shape, quoteList(mediaTypes))
}
