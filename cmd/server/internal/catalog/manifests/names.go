package manifests

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

var primitiveTypes = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}

// renamer replaces the names in a schema that iceberg-go would reject. Java ignores the names of
// types and partition fields, so writers use all kinds.
type renamer struct {
	// wanted maps a field's name to the name that its record type must have. The root's key is "".
	wanted     map[string]string
	used       nameSet
	newNames   map[typeName]string
	hasChanged bool
}

type typeName struct{ namespace, name string }

// qualify resolves a name that appears inside the given namespace.
func qualify(name, namespace string) typeName {
	if qualifier, short, ok := strings.CutLast(name, "."); ok {
		return typeName{qualifier, short}
	}
	return typeName{namespace, name}
}

// correctNames renames types and partition fields in place, and reports whether any needed it.
func correctNames(root object) bool {
	r := renamer{used: nameSet{}, newNames: map[typeName]string{}}
	if isList(root) {
		r.wanted = map[string]string{"": "manifest_file", "partitions": "r508"}
	}
	r.visit(root, "", "")
	return r.hasChanged
}

// visit returns the corrected type of the named field.
func (r *renamer) visit(node any, field, namespace string) any {
	switch node := node.(type) {
	case string:
		if !slices.Contains(primitiveTypes, node) {
			return cmp.Or(r.newNames[qualify(node, namespace)], node)
		}
	case []any:
		for i, branch := range node {
			node[i] = r.visit(branch, field, namespace)
		}
	case object:
		switch node["type"] {
		case "record", "error", "enum", "fixed":
			r.define(node, field, namespace)
		case "array":
			node["items"] = r.visit(node["items"], field, namespace)
		case "map":
			node["values"] = r.visit(node["values"], field, namespace)
		default:
			node["type"] = r.visit(node["type"], field, namespace)
		}
	}
	return node
}

// define gives a named type a unique name without a namespace, and visits its fields.
func (r *renamer) define(node object, field, namespace string) {
	if own, ok := node["namespace"].(string); ok {
		namespace = own
		delete(node, "namespace")
		r.hasChanged = true
	}
	old := qualify(nameOf(node), namespace)
	name := cmp.Or(r.wanted[field], old.name)
	if slices.Contains(primitiveTypes, name) || slices.Contains(complexTypes, name) {
		name += "_" // DuckDB names a fixed type after its partition field
	}
	r.newNames[old] = r.used.add(name)
	r.setName(node, r.newNames[old])

	fieldNames := nameSet{}
	for inner := range fieldsOf(node) {
		if field == "partition" {
			r.setName(inner, fieldNames.add(nameOf(inner)))
		}
		// Readers don't use a writer's defaults, and one may be invalid for the corrected type.
		delete(inner, "default")
		inner["type"] = r.visit(inner["type"], nameOf(inner), old.namespace)
	}
}

func (r *renamer) setName(node object, name string) {
	if nameOf(node) != name {
		node["name"] = name
		delete(node, "aliases")
		r.hasChanged = true
	}
}

// nameSet holds the names in one scope.
type nameSet map[string]bool

// add adds and returns name, or a replacement if name is taken or invalid in Avro.
func (s nameSet) add(name string) string {
	const digits, letters = "0123456789", "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_"
	isValid := strings.IndexAny(name, letters) == 0 && strings.Trim(name, letters+digits) == ""
	if !isValid || s[name] {
		name = "_" + strconv.Itoa(len(s))
	}
	for s[name] {
		name += "_"
	}
	s[name] = true
	return name
}
