package plan

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// warnAboutRequiredSecrets warns about each secret property that the spec requires in the response of an idempotent
// operation. A replay lacks the property, so a client may be unable to read it.
func (b *builder) warnAboutRequiredSecrets(p *Plan) {
	for _, op := range p.Operations {
		at := document.Pointer("/paths").To(op.Path, strings.ToLower(op.Method))
		if level := b.index.coarseLevels[at]; level > 0 && op.Idempotent {
			b.warn(at.To("responses"), "the response has too many places for secrets, "+
				"so a replay omits each value at depth %d that may contain one; "+
				"list the names that are no secrets under %s", level, b.opts.Source.Name("stored-fields"))
		}
		b.warnAboutUnstoredBody(op)
		var required []string
		for _, secret := range op.Secrets {
			if op.Idempotent && !secret.Entries && b.index.isRequired(b.successSchemas(at), document.Pointer(secret.Pointer).Tokens()) {
				required = append(required, secret.Pointer)
			}
		}
		if len(required) > 0 {
			b.warn(at.To("responses"), "a replay omits %s, which the spec requires, because secrets are not stored; "+
				"if a property is no secret, list its name under %s", strings.Join(required, ", "), b.opts.Source.Name("stored-fields"))
		}
	}
}

// warnAboutUnstoredBody warns if a keyed operation has secrets, and a success from which the guard cannot remove them.
func (b *builder) warnAboutUnstoredBody(op Operation) {
	if !op.Idempotent || len(op.Secrets) == 0 {
		return
	}
	at := operationPointer(op).To("responses")
	for status, response := range b.read.Lookup(at).Members() {
		for mediaType, media := range b.read.Resolve(response).Get("content").Members() {
			isText := b.read.Resolve(media.Get("schema")).Get("type").Str() == "string"
			canRemoveSecrets := IsJSON(mediaType) && !isText
			if strings.HasPrefix(status, "2") && !canRemoveSecrets {
				b.warn(at, "the response in %s is not stored, so its retry gets a 500, because the guard cannot remove a secret from it; "+
					"if a property is no secret, list its name under %s", mediaType, b.opts.Source.Name("stored-fields"))
				return
			}
		}
	}
}

// successSchemas returns the schemas of the JSON bodies of an operation's success responses.
func (b *builder) successSchemas(op document.Pointer) []*document.Node {
	var schemas []*document.Node
	for status, response := range b.read.Lookup(op.To("responses")).Members() {
		isDefaultSuccess := status == "default" && !b.doc.Lookup(op.To("responses", status)).IsErrorResponse()
		isSuccess := strings.HasPrefix(status, "2") || isDefaultSuccess
		for mediaType, media := range b.read.Resolve(response).Get("content").Members() {
			if isSuccess && IsJSON(mediaType) {
				schemas = append(schemas, b.read.Resolve(media.Get("schema")))
			}
		}
	}
	return schemas
}

// isRequired reports whether the object that contains a property requires it. path leads from the values of the schemas
// to the property.
func (x *secretIndex) isRequired(schemas []*document.Node, path []string) bool {
	if len(path) == 0 {
		return false
	}
	var next []*document.Node
	for i := 0; i < len(schemas); i++ { // the loop appends the members of allOf and of unions
		if len(path) == 1 && slices.Contains(schemas[i].Get("required").Strings(), path[0]) {
			return true
		}
		for step, part := range x.containedSchemas(schemas[i]) {
			if part = x.spec.Resolve(part); step == "" && !slices.Contains(schemas, part) {
				schemas = append(schemas, part)
			} else if step != "" && step.Last() == path[0] {
				next = append(next, part)
			}
		}
	}
	return x.isRequired(next, path[1:])
}
