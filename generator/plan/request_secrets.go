package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/internal/wire/secretname"
)

// setRequestSecrets sets op.Passwords and op.RequestTokens from the parameters and the request body.
func (b *builder) setRequestSecrets(op *Operation) {
	passwords, tokens := map[string]bool{}, map[string]bool{}
	visited := map[*document.Node]bool{}
	var visit func(name string, schema *document.Node)
	visit = func(name string, schema *document.Node) {
		target := b.read.Resolve(schema)
		mayBeNumber := !secretname.IsPlural(name)
		isPassword := secretname.IsPassword(name) && !b.index.isPlain(schema, mayBeNumber, maxDepth)
		if isPassword || schema.Get("format").Str() == "password" || target.Get("format").Str() == "password" {
			passwords[name] = true
		} else if b.index.isSecretProperty(nil, name, schema) {
			tokens[name] = true
		}
		if target == nil || visited[target] {
			return
		}
		visited[target] = true
		for name, property := range target.Get("properties").Members() {
			visit(name, property)
		}
		for step, part := range b.index.containedSchemas(target) {
			if step == "" || step == "/*" {
				visit(name, part)
			}
		}
	}

	at := operationPointer(*op)
	shared := b.read.Root.At("paths", op.Path, "parameters").Elements()
	for _, parameter := range slices.Concat(b.read.Lookup(at.To("parameters")).Elements(), shared) {
		parameter = b.read.Resolve(parameter)
		field := newRequestField(parameter.Get("in").Str(), parameter.Get("name").Str())
		isInQuery := field.In == "query" && !slices.Contains(op.Credentials, field)
		isHashed := field.In == "path" || isInQuery || slices.Contains(op.Selectors, field)
		if isHashed && !strings.EqualFold(field.Name, b.header) {
			visit(field.Name, parameter.Get("schema"))
		}
	}
	for _, content := range b.read.Resolve(b.read.Lookup(at.To("requestBody"))).Get("content").Members() {
		visit("", content.Get("schema"))
	}
	op.Passwords = slices.Sorted(maps.Keys(passwords))
	op.RequestTokens = slices.Sorted(maps.Keys(tokens))
}
