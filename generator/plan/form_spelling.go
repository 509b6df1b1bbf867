package plan

import (
	"fmt"
	"strings"

	jsonpath "github.com/theory/jsonpath/spec"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/media"
	"github.com/onceberg/onceberg/generator/internal/origin"
)

const multipartType = "multipart/form-data"

// warnAboutFormSpellings warns if a request body spells a form's media type in a way that the
// generated code doesn't treat as a form. Accepting such a spelling would change the Go types of
// existing projects, so the warning offers an overlay instead. at points to the body's content.
func (b *builder) warnAboutFormSpellings(at document.Pointer) {
	if b.opts.TableOnly {
		return
	}
	content := b.read.Lookup(at)
	var forms, multiparts []string
	for mediaType, declared := range content.Members() {
		switch base := media.Base(mediaType); {
		case base == FormType && mediaType != FormType:
			if declared.Has("schema") && !b.shapes.isFile(at.To(mediaType, "schema")) {
				forms = append(forms, mediaType)
			}
		case base == multipartType && !strings.Contains(mediaType, "multipart/"):
			multiparts = append(multiparts, mediaType)
		}
	}

	if len(forms) > 0 && !b.isCopyOfInlineBody(at) {
		kept := forms[0]
		if content.Has(FormType) {
			kept = FormType
		}
		b.warn(at.To(forms[0]), "a form declared as %q is passed on as bytes, and its schema is not checked; to get %s, %s",
			forms[0], b.describeForm(at.To(kept)), b.respellingFix(at, forms, FormType))
	}
	if len(multiparts) > 0 && !b.isCopyOfInlineBody(at) {
		b.warn(at.To(multiparts[0]), "a form declared as %q is not recognized as multipart, so the function may not get its boundary; "+
			"to get a ContentType field, %s", multiparts[0], b.respellingFix(at, multiparts, multipartType))
	}
}

// isCopyOfInlineBody reports whether content belongs to a component that the bundler created for a
// $ref to another operation's request body. An overlay can change only the original.
func (b *builder) isCopyOfInlineBody(content document.Pointer) bool {
	if content.Component() == "" {
		return false
	}
	position := origin.Of(b.read.Lookup(content))
	for _, op := range b.read.Operations() {
		if inline := op.At("requestBody", "content"); inline != nil && origin.Of(inline) == position {
			return true
		}
	}
	return false
}

// describeForm says what the function would get for a form if it were declared as FormType.
func (b *builder) describeForm(at document.Pointer) string {
	if !b.isFlatForm(b.read.Lookup(at)) {
		return "url.Values"
	}
	if schema := b.shapes.flatten(at.To("schema")); schema.unchecked || !schema.has("properties", "oneOf", "anyOf") {
		return "its decoded fields"
	}
	return "a struct"
}

// respellingFix explains how to replace the given spellings in a body's content with mediaType.
func (b *builder) respellingFix(at document.Pointer, spellings []string, mediaType string) string {
	content := b.read.Lookup(at)
	fix := "declare it only as " + mediaType
	if at.Component() != "" && content.File != b.read.File { // overlays don't follow a body's $ref
		return fix + " in " + content.File
	}

	var actions []string
	if !content.Has(mediaType) { // overlays have no action that renames
		actions = append(actions,
			fmt.Sprintf("{target: %q, update: {%s: {}}}", overlayTarget(at), mediaType),
			fmt.Sprintf("{target: %q, copy: %q}", overlayTarget(at.To(mediaType)), overlayTarget(at.To(spellings[0]))))
	}
	for _, spelling := range spellings {
		actions = append(actions, fmt.Sprintf("{target: %q, remove: true}", overlayTarget(at.To(spelling))))
	}
	return fmt.Sprintf(`%s, or save this overlay and list it under %s: {overlay: 1.1.0, info: {title: Form, version: "1"}, actions: [%s]}`,
		fix, b.opts.Source.Where("overlays"), strings.Join(actions, ", "))
}

// overlayTarget converts a pointer that contains no array index to a JSONPath query.
func overlayTarget(at document.Pointer) string {
	var path jsonpath.NormalizedPath
	for _, name := range at.Tokens() {
		path = append(path, jsonpath.Name(name))
	}
	return path.String()
}
