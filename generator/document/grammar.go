package document

import (
	"iter"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/internal/extension"
)

// Methods are the HTTP methods that a path item can have, in lower case.
var Methods = []string{"get", "put", "post", "delete", "options", "head", "patch", "trace"}

// objects lists the fields of each OpenAPI 3.0 and 3.1 object, grouped by value type. The types
// are:
//
//	string, boolean, number, array, any
//	count  a non-negative integer
//	type   a JSON type name or a list of them
//	x      the object x in this table
//	[x]    an array of x
//	{x}    a map with values of type x
//
// The field name "*" matches any unlisted name that doesn't start with "x-".
var objects = map[string]map[string]string{
	"spec": {
		"string": "openapi jsonSchemaDialect", "info": "info", "[server]": "servers", "array": "security", "[tag]": "tags",
		"paths": "paths", "{path item}": "webhooks", "components": "components",
	},
	"info":            {"string": "title version", "license": "license"},
	"license":         {"string": "name identifier url"},
	"server":          {"string": "url", "{server variable}": "variables"},
	"server variable": {"[string]": "enum", "string": "default"},
	"tag":             {"string": "name"},
	"paths":           {"path item": "*"},
	"path item":       {"string": "$ref", "[server]": "servers", "[parameter]": "parameters", "operation": strings.Join(Methods, " ")},
	"operation": {
		"[string]": "tags", "string": "operationId", "boolean": "deprecated", "[parameter]": "parameters",
		"request body": "requestBody", "responses": "responses", "{callback}": "callbacks", "array": "security", "[server]": "servers",
	},
	"parameter": {
		"string": "$ref name in style", "boolean": "required deprecated allowEmptyValue explode allowReserved",
		"schema": "schema", "{media type}": "content",
	},
	"header":       {"string": "$ref style", "boolean": "required deprecated explode", "schema": "schema", "{media type}": "content"},
	"request body": {"string": "$ref", "boolean": "required", "{media type}": "content"},
	"media type":   {"schema": "schema", "{encoding}": "encoding"},
	"encoding":     {"string": "contentType style", "{header}": "headers", "boolean": "explode allowReserved"},
	"responses":    {"response": "*"},
	"response":     {"string": "$ref description", "{header}": "headers", "{media type}": "content", "{link}": "links"},
	"callback":     {"string": "$ref", "path item": "*"},
	"link":         {"string": "$ref operationRef operationId", "any": "parameters requestBody", "server": "server"},
	"components": {
		"{parameter}": "parameters", "{header}": "headers", "{request body}": "requestBodies", "{response}": "responses",
		"{schema}": "schemas", "{link}": "links", "{callback}": "callbacks", "{path item}": "pathItems",
		"{security scheme}": "securitySchemes",
	},
	"schema": {
		"string":  "$ref $schema $id $anchor $dynamicRef $dynamicAnchor format pattern contentEncoding contentMediaType",
		"boolean": "nullable deprecated readOnly writeOnly uniqueItems",
		"number":  "minimum maximum multipleOf",
		"count":   "minLength maxLength minItems maxItems minContains maxContains minProperties maxProperties",
		"type":    "type",
		"any":     "$vocabulary const default exclusiveMinimum exclusiveMaximum dependentRequired xml",
		"array":   "enum", "[string]": "required", "discriminator": "discriminator",
		"[schema]": "allOf anyOf oneOf prefixItems",
		"schema": "not if then else propertyNames additionalProperties unevaluatedProperties items contains " +
			"unevaluatedItems contentSchema",
		"{schema}": "properties patternProperties dependentSchemas $defs definitions",
	},
	"discriminator":   {"string": "propertyName", "{string}": "mapping"},
	"security scheme": {"string": "$ref type scheme bearerFormat name in openIdConnectUrl", "OAuth flows": "flows"},
	"OAuth flows":     {"OAuth flow": "implicit password clientCredentials authorizationCode"},
	"OAuth flow":      {"string": "authorizationUrl tokenUrl refreshUrl", "{string}": "scopes"},
}

// requiredFields are the fields that an object must have, unless it is a $ref.
var requiredFields = map[string]string{"parameter": "name in", "discriminator": "propertyName"}

// unsupportedFields are the OpenAPI 3.2 fields that would affect the generated code.
var unsupportedFields = map[string]string{"path item": "query additionalOperations", "discriminator": "defaultMapping"}

// fieldTypes is objects inverted: it maps an object and a field name to the field's type.
var fieldTypes = func() map[string]map[string]string {
	index := map[string]map[string]string{}
	for object, fields := range objects {
		index[object] = map[string]string{}
		for valueType, names := range fields {
			for name := range strings.FieldsSeq(names) {
				index[object][name] = valueType
			}
		}
	}
	return index
}()

// fieldType returns the type of a field's value, or "" if OpenAPI does not define the field.
func fieldType(object, field string) string {
	if valueType := fieldTypes[object][field]; valueType != "" || strings.HasPrefix(field, "x-") {
		return valueType
	}
	return fieldTypes[object]["*"]
}

// elementType returns the element type of an array or map type.
func elementType(valueType string) (element string, ok bool) {
	if !strings.HasPrefix(valueType, "[") && !strings.HasPrefix(valueType, "{") {
		return "", false
	}
	return valueType[1 : len(valueType)-1], true
}

// childType returns the type of the field or element token within a value of valueType.
func childType(valueType, token string) string {
	if element, isCollection := elementType(valueType); isCollection {
		return element
	}
	return fieldType(valueType, token)
}

// isProse reports whether a field holds documentation.
func isProse(field string) bool {
	return field == "description" || field == "summary" || field == "title" || field == "example"
}

// Operations iterates over the operations in the paths of the spec.
func (d *Document) Operations() iter.Seq2[Pointer, *Node] {
	return func(yield func(Pointer, *Node) bool) {
		for path, item := range d.PathItems() {
			for _, method := range Methods {
				if op := item.Get(method); op != nil && !yield(Pointer("/paths").To(path, method), op) {
					return
				}
			}
		}
	}
}

// WalkSchemas calls visit for the schema n, located at p, and for its subschemas, parents first. It
// does not follow references.
func (n *Node) WalkSchemas(p Pointer, visit func(Pointer, *Node)) {
	walkObjects("schema", p, n, func(object string, p Pointer, n *Node) {
		if object == "schema" && n.Kind == Object {
			visit(p, n)
		}
	})
}

// PathItems iterates over the paths of the spec and their path items.
func (d *Document) PathItems() iter.Seq2[string, *Node] {
	return func(yield func(string, *Node) bool) {
		for path, item := range d.Root.Get("paths").Members() {
			if !strings.HasPrefix(path, "x-") && !yield(path, item) {
				return
			}
		}
	}
}

// WalkStructure calls visit for each OpenAPI object, such as a response or a schema, parents first.
// It skips examples, defaults and extensions. visit may modify the node it is given, and may add
// fields to other nodes.
func (d *Document) WalkStructure(visit func(Pointer, *Node)) {
	walkObjects("spec", "", d.Root, func(_ string, p Pointer, n *Node) { visit(p, n) })
}

// WalkSchemas calls visit for every schema object, parents first. It does not follow a $ref.
func (d *Document) WalkSchemas(visit func(Pointer, *Node)) {
	walkObjects("spec", "", d.Root, func(object string, p Pointer, n *Node) {
		if object == "schema" && n.Kind == Object {
			visit(p, n)
		}
	})
}

// walkObjects calls visit for each OpenAPI object in n, including n itself. valueType is the type
// of n, in the notation of objects.
func walkObjects(valueType string, p Pointer, n *Node, visit func(object string, p Pointer, n *Node)) {
	element, isCollection := elementType(valueType)
	isObject := objects[valueType] != nil
	if isObject {
		visit(valueType, p, n)
	} else if !isCollection {
		return
	}
	for i := 0; i < len(n.Fields); i++ { // visit may append fields
		name := n.Fields[i].Name
		if isObject {
			element = fieldType(valueType, name)
		}
		// Most fields are scalars, so avoid building a pointer for them.
		if _, isNested := elementType(element); isNested || objects[element] != nil {
			walkObjects(element, p.To(name), n.Fields[i].Value, visit)
		}
	}
	for i, item := range slices.Clone(n.Items) {
		walkObjects(element, p.Index(i), item, visit)
	}
}

// RemoveProse removes descriptions, summaries, examples, and all extensions except those for Go
// names and Swagger's lists, leaving only what defines the interface.
func (d *Document) RemoveProse() {
	walkObjects("spec", "", d.Root, func(object string, _ Pointer, n *Node) {
		n.deleteFields(func(f Field) bool {
			return fieldType(object, f.Name) == "" && !affectsGoNames(f.Name) && f.Name != extension.SplitDecoded
		})
		if object == "response" && !n.Has("$ref") {
			n.Set("description", NewString("")) // OpenAPI requires one
		}
		for scope := range n.Get("scopes").Members() {
			n.Get("scopes").Set(scope, NewString(""))
		}
	})
}
