package plan

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/internal/wire/secretname"
)

// isSecretName reports whether a response property or header with this name must not be stored.
func (x *secretIndex) isSecretName(name string) bool {
	if known, ok := x.secretNames[name]; ok {
		return known
	}

	isSecret := containsFold(x.opts.SecretFields, name)
	if !isSecret && !containsFold(x.opts.StoredFields, name) {
		isSecret = looksSecret(name) || (x.isIceberg && secretname.IsConfig(name))
	}
	x.secretNames[name] = isSecret
	return isSecret
}

// looksSecret reports whether name is commonly used for secrets.
func looksSecret(name string) bool {
	return secretname.IsProperty([]byte(name)) || secretname.IsCredential(name)
}

// isSecretProperty reports whether a property's name or schema marks it as a secret. owner is the
// schema that declares it, or nil.
func (x *secretIndex) isSecretProperty(owner *document.Node, name string, schema *document.Node) bool {
	if x.isSecretName(name) {
		isCode := secretname.IsCode(name)
		if containsFold(x.opts.SecretFields, name) || !x.isPlain(schema, isCode, maxDepth) {
			return true
		}
	}
	configuresCredential := x.credentials[owner] && secretname.IsConfig(name)
	return (configuresCredential || x.describesCredentials(schema, maxDepth)) && !containsFold(x.opts.StoredFields, name)
}

// isPlain reports whether a schema's values consist only of booleans, enums and, unless isCode is
// true, numbers.
func (x *secretIndex) isPlain(schema *document.Node, isCode bool, depth int) bool {
	schema = x.spec.Resolve(schema)
	if schema == nil || depth == 0 {
		return false
	}
	if schema.Has("enum") || schema.Has("const") {
		return true
	}
	parts := slices.Concat(schema.Get("allOf").Elements(), schema.Get("anyOf").Elements(), schema.Get("oneOf").Elements())
	types := schema.Get("type").Strings()
	for _, name := range types {
		switch {
		case name == "array":
			parts = append(parts, schema.Get("items"))
		case name == "object" || name == "string" || (isCode && (name == "integer" || name == "number")):
			return false
		}
	}
	mayBeSecret := func(part *document.Node) bool { return !x.isPlain(part, isCode, depth-1) }
	return len(types)+len(parts) > 0 && !slices.ContainsFunc(parts, mayBeSecret)
}

// describesCredentials reports whether a schema's values are credentials, or lists or maps of them.
// depth bounds the search, because a list may be recursive.
func (x *secretIndex) describesCredentials(schema *document.Node, depth int) bool {
	target := x.spec.Resolve(schema)
	if target == nil || depth == 0 {
		return false
	}
	if x.credentials[target] || schema.Get("format").Str() == "password" || target.Get("format").Str() == "password" {
		return true
	}
	if target.Has("properties") {
		return false
	}
	parts := []*document.Node{target.Get("items"), target.Get("additionalProperties")}
	if members := target.Get("allOf").Elements(); len(members) == 1 { // a $ref with other keywords
		parts = append(parts, members[0])
	}
	return slices.ContainsFunc(parts, func(part *document.Node) bool { return x.describesCredentials(part, depth-1) })
}

func containsFold(names []string, name string) bool {
	return slices.ContainsFunc(names, func(listed string) bool { return strings.EqualFold(listed, name) })
}

// checkSecretFields returns an error if Options.SecretFields or Options.StoredFields lists a name
// that appears in no response, since a typo could cause a secret to be stored. In a non-Iceberg API,
// a stored field may be undeclared, because the guard also finds secrets that the spec doesn't
// describe.
func (b *builder) checkSecretFields() error {
	for i, name := range slices.Concat(b.opts.SecretFields, b.opts.StoredFields) {
		if b.index.properties[name] {
			continue
		}
		isStoredField := i >= len(b.opts.SecretFields)
		if isStoredField && (name == "Location" || !b.isIceberg) {
			continue
		}

		key := "secret-fields"
		if isStoredField {
			key = "stored-fields"
		}
		hint := ""
		for _, known := range slices.Sorted(maps.Keys(b.index.properties)) {
			if strings.EqualFold(known, name) {
				hint = fmt.Sprintf("; did you mean %q?", known)
			}
		}
		return fmt.Errorf("%s: no stored response in the spec has a property %q%s", b.opts.Source.Name(key), name, hint)
	}
	return nil
}

// secretIndex records which schemas contain a secret property, so that searches can skip the rest.
type secretIndex struct {
	spec        *document.Document
	opts        Options
	isIceberg   bool
	secretNames map[string]bool                     // caches isSecretName
	credentials map[*document.Node]bool             // component schemas named like credentials
	properties  map[string]bool                     // all property names
	parents     map[*document.Node][]*document.Node // the schemas that contain each schema
	ownSecrets  map[*document.Node][]string         // the secret properties that each schema declares
	hasSecret   map[*document.Node]bool
	parts       map[*document.Node][]secretPart // caches partsWithSecrets
	results     map[string][]Secret             // caches searchSecrets
}

func newSecretIndex(spec *document.Document, opts Options) *secretIndex {
	credentials := map[*document.Node]bool{}
	for name, schema := range spec.Root.At("components", "schemas").Members() {
		// A schema such as PrincipalWithCredentials has other data too.
		if secretname.IsCredential(name) && !strings.Contains(name, "With") {
			credentials[spec.Resolve(schema)] = true
		}
	}
	return &secretIndex{
		spec: spec, opts: opts, isIceberg: spec.IsIceberg(), results: map[string][]Secret{},
		credentials: credentials, secretNames: map[string]bool{}, properties: map[string]bool{}, ownSecrets: map[*document.Node][]string{},
		parents: map[*document.Node][]*document.Node{}, hasSecret: map[*document.Node]bool{}, parts: map[*document.Node][]secretPart{},
	}
}

// addSchema indexes a schema and its subschemas.
func (x *secretIndex) addSchema(schema *document.Node) {
	if _, known := x.parents[schema]; known || schema == nil {
		return
	}
	x.parents[schema] = nil
	for name, property := range schema.Get("properties").Members() {
		x.properties[name] = true
		if x.isSecretProperty(schema, name, property) {
			x.ownSecrets[schema] = append(x.ownSecrets[schema], name)
			x.markSecret(schema)
			x.addSchema(x.spec.Resolve(property)) // for the names of its properties
		}
	}
	for _, part := range x.containedSchemas(schema) {
		part = x.spec.Resolve(part)
		x.addSchema(part)
		x.parents[part] = append(x.parents[part], schema)
		if x.hasSecret[part] {
			x.markSecret(schema)
		}
	}
}

// markSecret records that a schema, and therefore every schema that contains it, has a secret.
func (x *secretIndex) markSecret(schema *document.Node) {
	if x.hasSecret[schema] {
		return
	}
	x.hasSecret[schema] = true
	for _, parent := range x.parents[schema] {
		x.markSecret(parent)
	}
}

// containedSchemas iterates over a schema's direct subschemas, except those of secret properties.
// Each comes with the relative JSON pointer from the outer value to the inner one.
func (x *secretIndex) containedSchemas(schema *document.Node) iter.Seq2[document.Pointer, *document.Node] {
	return func(yield func(document.Pointer, *document.Node) bool) {
		var same []*document.Node
		for _, keyword := range []string{"allOf", "anyOf", "oneOf"} {
			same = append(same, schema.Get(keyword).Elements()...)
		}
		if schema.Has("discriminator") {
			same = append(same, x.subtypes(schema)...)
		}
		for _, part := range schema.Get("dependentSchemas").Members() {
			same = append(same, part)
		}
		for _, part := range append(same, schema.Get("then"), schema.Get("else")) {
			if part != nil && !yield("", part) {
				return
			}
		}
		for name, property := range schema.Get("properties").Members() {
			if !x.isSecretProperty(schema, name, property) && !yield(document.Pointer("").To(name), property) {
				return
			}
		}
		elements := []*document.Node{schema.Get("items"), schema.Get("additionalProperties")}
		elements = append(elements, schema.Get("prefixItems").Elements()...)
		for _, part := range schema.Get("patternProperties").Members() {
			elements = append(elements, part)
		}
		for _, part := range elements {
			if part != nil && part.Kind == document.Object && !yield("/*", part) {
				return
			}
		}
	}
}

// subtypes returns the schemas in base's discriminator mapping, and those that extend base through
// allOf.
func (x *secretIndex) subtypes(base *document.Node) []*document.Node {
	var subtypes []*document.Node
	schemas := x.spec.Root.At("components", "schemas")
	for _, target := range base.At("discriminator", "mapping").Members() {
		subtypes = append(subtypes, schemas.Get(document.SchemaName(target.Str())))
	}
	for _, schema := range schemas.Members() {
		for _, member := range schema.Get("allOf").Elements() {
			if member.Has("$ref") && x.spec.Resolve(member) == base {
				subtypes = append(subtypes, schema)
			}
		}
	}
	return subtypes
}
