package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/media"
)

// warnAboutReplays warns if stripping secrets from a replay removes data that clients may need.
func (b *builder) warnAboutReplays(p *Plan) {
	configs := omittedProperties{}
	scalars := omittedProperties{}
	requiredBy := map[string][]Operation{} // by list of pointers
	for _, op := range p.Operations {
		if !op.Idempotent || len(op.Secrets) == 0 {
			continue
		}
		at := operationPointer(op)
		if level := b.index.coarseLevels[at]; level > 0 {
			b.warn(at.To("responses"), "the response has too many possible secret locations, "+
				"so a replay omits each value at depth %d that may contain one; %s", level, b.storedFieldsFix())
		}
		b.warnAboutUnstoredBody(op)

		schemas := b.successSchemas(at)
		var required []string
		for _, secret := range op.Secrets {
			pointer := document.Pointer(secret.Pointer)
			name := pointer.Last()
			owners := b.index.findOwners(schemas, pointer.Tokens())
			switch {
			case secret.Entries:
			case isRequired(owners, name):
				required = append(required, secret.Pointer)
			case containsFold(b.opts.SecretFields, name): // the project has confirmed the omission
			case isConfigName(name):
				configs.add(op, pointer)
			case looksSecret(name) && b.isPlainScalar(owners, name):
				scalars.add(op, pointer)
			}
		}
		if len(required) > 0 {
			pointers := strings.Join(required, ", ")
			requiredBy[pointers] = append(requiredBy[pointers], op)
		}
	}
	for _, pointers := range slices.Sorted(maps.Keys(requiredBy)) {
		b.warnAboutRequiredSecrets(pointers, requiredBy[pointers])
	}
	b.warnAboutOmitted(configs, "which may hold credentials under any name", "it never does")
	b.warnAboutOmitted(scalars, "a number or boolean whose name suggests a secret", "no property with that name is a secret")
}

// warnAboutRequiredSecrets warns once for all operations that omit the same required properties.
func (b *builder) warnAboutRequiredSecrets(pointers string, operations []Operation) {
	subject := "a replay omits"
	if len(operations) > 1 {
		var ids []string
		for _, op := range operations {
			ids = append(ids, op.ID)
		}
		subject = "replays of " + shortList(ids) + " omit"
	}
	b.warn(operationPointer(operations[0]).To("responses"), "%s %s, which the spec requires, because secrets are not stored; %s",
		subject, pointers, b.storedFieldsFix())
}

func (b *builder) storedFieldsFix() string {
	return "if a property is not a secret, list its name under " + b.opts.Source.Where("stored-fields")
}

// omittedProperties groups the optional properties that replays omit by name, because one entry in
// the settings covers every property with that name.
type omittedProperties map[string]omittedProperty

type omittedProperty struct {
	at                   document.Pointer // the responses of the first operation
	operations, pointers []string
}

func (o omittedProperties) add(op Operation, pointer document.Pointer) {
	property := o[pointer.Last()]
	property.at = cmp.Or(property.at, operationPointer(op).To("responses"))
	property.operations = append(property.operations, op.ID)
	property.pointers = append(property.pointers, string(pointer))
	o[pointer.Last()] = property
}

// warnAboutOmitted warns once per name. reason says why replays omit the properties, and condition
// when it is safe to store them.
func (b *builder) warnAboutOmitted(properties omittedProperties, reason, condition string) {
	where := b.opts.Source.Where
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		property := properties[name]
		b.warn(property.at, "replays of %s omit %s, %s; list %s under %s if %s, or under %s to keep omitting it",
			shortList(property.operations), shortList(property.pointers), reason,
			name, where("stored-fields"), condition, where("secret-fields"))
	}
}

// shortList joins the distinct items, shortest first, and only counts those after the first few. A
// recursive schema can have thousands of pointers.
func shortList(items []string) string {
	const limit = 5
	items = slices.Compact(slices.SortedFunc(slices.Values(items), func(a, b string) int {
		return cmp.Or(len(a)-len(b), strings.Compare(a, b))
	}))
	if len(items) <= limit {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:limit], ", "), len(items)-limit)
}

// warnAboutUnstoredBody warns if a keyed operation with secrets has a success response from which
// the guard cannot remove them.
func (b *builder) warnAboutUnstoredBody(op Operation) {
	at := operationPointer(op).To("responses")
	mayBeJSON := ""
	for status, response := range b.read.Lookup(at).Members() {
		for mediaType, content := range b.read.Resolve(response).Get("content").Members() {
			isText := b.read.Resolve(content.Get("schema")).Get("type").Str() == "string"
			canRemoveSecrets := IsJSON(mediaType) && !isText
			base := media.Base(mediaType)
			switch {
			case !strings.HasPrefix(status, "2") || canRemoveSecrets:
			case !isText && (base == "*/*" || base == "application/*" || media.IsUnofficialJSON(mediaType)):
				mayBeJSON = cmp.Or(mayBeJSON, mediaType)
			default:
				b.warn(at, "the response in %s is not stored, so its retry gets a 500, because the guard cannot remove a secret from it; %s",
					mediaType, b.storedFieldsFix())
				return
			}
		}
	}
	if mayBeJSON != "" {
		b.warn(at, "a retry gets a 500 only if the body of the %s response isn't JSON, because the guard cannot remove a secret "+
			"from other formats and doesn't store them; declare the response as application/json if it is always JSON, or %s",
			mayBeJSON, b.storedFieldsFix())
	}
}

// successSchemas returns the schemas of the JSON bodies of an operation's successes and redirects.
func (b *builder) successSchemas(op document.Pointer) []*document.Node {
	var schemas []*document.Node
	for status, response := range b.read.Lookup(op.To("responses")).Members() {
		isDefaultSuccess := status == "default" && !b.doc.Lookup(op.To("responses", status)).IsErrorResponse()
		isSuccess := strings.HasPrefix(status, "2") || strings.HasPrefix(status, "3") || isDefaultSuccess
		for mediaType, content := range b.read.Resolve(response).Get("content").Members() {
			if isSuccess && IsJSON(mediaType) {
				schemas = append(schemas, b.read.Resolve(content.Get("schema")))
			}
		}
	}
	return schemas
}

// findOwners returns the schemas of the object that contains a property. path leads from the values
// of schemas to the property.
func (x *secretIndex) findOwners(schemas []*document.Node, path []string) []*document.Node {
	if len(path) == 0 {
		return nil
	}
	var next []*document.Node
	for i := 0; i < len(schemas); i++ { // the loop appends the members of allOf and of unions
		for step, part := range x.containedSchemas(schemas[i]) {
			if part = x.spec.Resolve(part); step == "" && !slices.Contains(schemas, part) {
				schemas = append(schemas, part)
			} else if step != "" && step.Last() == path[0] {
				next = append(next, part)
			}
		}
	}
	if len(path) == 1 {
		return schemas
	}
	return x.findOwners(next, path[1:])
}

func isRequired(owners []*document.Node, name string) bool {
	return slices.ContainsFunc(owners, func(owner *document.Node) bool {
		return slices.Contains(owner.Get("required").Strings(), name)
	})
}

// isPlainScalar reports whether owners declare a property only as a number or boolean, and mark it
// neither as a credential nor as absent from responses.
func (b *builder) isPlainScalar(owners []*document.Node, name string) bool {
	var types []string
	for _, owner := range owners {
		property := owner.At("properties", name)
		isWriteOnly := property.Get("writeOnly").True() || b.read.Resolve(property).Get("writeOnly").True()
		if isWriteOnly || b.index.describesCredentials(property, maxDepth) {
			return false
		}
		types = append(types, b.possibleTypes(property, 0)...)
	}
	isOtherType := func(t string) bool { return t != "number" && t != "integer" && t != "boolean" }
	return len(types) > 0 && !slices.ContainsFunc(types, isOtherType)
}
