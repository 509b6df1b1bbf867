package speccheck

import (
	"maps"
	"math"
	"slices"
	"strings"
)

// Member returns the object at the given path in a JSON value, or nil if there is none.
func Member(value any, names ...string) Object {
	object, _ := value.(Object)
	for _, name := range names {
		object, _ = object[name].(Object)
	}
	return object
}

// Walk calls visit for each object in a JSON value, children first.
func Walk(value any, visit func(Object)) {
	switch value := value.(type) {
	case Object:
		for _, child := range value {
			Walk(child, visit)
		}
		visit(value)
	case []any:
		for _, child := range value {
			Walk(child, visit)
		}
	}
}

// AllowNullSnapshotID is a correction for [New] that makes current-snapshot-id nullable. The table
// spec allows null for an empty table, and the Java library writes it in v3.
func AllowNullSnapshotID(spec Object) {
	Member(spec, "components", "schemas", "TableMetadata", "properties", "current-snapshot-id")["nullable"] = true
}

func refOf(node any) string {
	ref, _ := Member(node)["$ref"].(string)
	return ref
}

// resolve returns the target of a node's $ref, or the node itself if it has none.
func resolve(document Object, node any) Object {
	if ref := refOf(node); ref != "" {
		return Member(document, strings.Split(ref, "/")[1:]...)
	}
	return Member(node)
}

// toJSONSchema rewrites the keywords whose meaning differs between the OpenAPI spec and JSON
// Schema.
func toJSONSchema(document Object) {
	Walk(document, convertKeywords)
	schemas := Member(document, "components", "schemas")
	// Inline a copy of the base into each subtype. A base with a discriminator is about to refer to
	// its subtypes, which would create a cycle, and a base that forbids additional properties would
	// reject the subtype's own, such as a failed plan's status.
	for _, schema := range schemas {
		parts, _ := Member(schema)["allOf"].([]any)
		for i, part := range parts {
			if base := resolve(document, part); base["discriminator"] != nil || base["additionalProperties"] == false {
				base = maps.Clone(base)
				delete(base, "additionalProperties")
				parts[i] = base
			}
		}
	}
	for _, schema := range schemas {
		convertDiscriminator(Member(schema))
	}
}

func convertKeywords(node Object) {
	// The spec's oneOf alternatives overlap: 1 is both an integer and a long.
	if alternatives, ok := node["oneOf"]; ok {
		node["anyOf"] = alternatives
		delete(node, "oneOf")
	}
	switch node["format"] {
	case "int64":
		addPart(node, Object{"minimum": int64(math.MinInt64), "maximum": int64(math.MaxInt64)})
	case "byte":
		addPart(node, Object{"pattern": `^[\w+/-]*=*$`})
	}
	switch {
	case node["nullable"] != true:
	case node["type"] != nil:
		node["type"] = []any{node["type"], "null"}
	default:
		notNull := maps.Clone(node)
		clear(node)
		node["anyOf"] = []any{notNull, Object{"type": "null"}}
	}
}

// convertDiscriminator replaces a discriminator with if/then conditions that select the schema by its
// value.
func convertDiscriminator(node Object) {
	name, ok := Member(node, "discriminator")["propertyName"].(string)
	if !ok {
		return
	}
	hasOneOf := func(values ...any) Object {
		return Object{"type": "object", "required": []any{name}, "properties": Object{name: Object{"enum": values}}}
	}
	mapping := Member(node, "discriminator", "mapping")
	clear(node) // the selected schema includes all of the base's constraints
	var values []any
	for _, value := range slices.Sorted(maps.Keys(mapping)) {
		values = append(values, value)
		addPart(node, Object{"if": hasOneOf(value), "then": Object{"$ref": mapping[value]}})
	}
	maps.Copy(node, hasOneOf(values...))
}

func addPart(node, part Object) {
	parts, _ := node["allOf"].([]any)
	node["allOf"] = append(parts, part)
}
