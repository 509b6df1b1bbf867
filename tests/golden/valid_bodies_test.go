package golden

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// TestHeavyValidBodiesArriveUnchanged checks that a body that an independent validator accepts
// reaches the function unchanged, unless "Names in bodies" in runtime/codec/doc.go says that it
// is rejected. That doesn't depend on the base path or the key. The -first-spec flag sets the seed.
func TestHeavyValidBodiesArriveUnchanged(t *testing.T) {
	t.Parallel()
	schemas := maps.Clone(levelSchemas)
	schemas["IcebergErrorResponse"] = members{"type": "object"} // identifies the spec as Iceberg's
	for i, validate := range []bool{false, true} {
		random := rand.New(rand.NewPCG(uint64(*firstSpec), uint64(i+1)))
		w := namedBodyWriter{Rand: random, addsUndeclared: validate}
		var operations []namedOperation
		paths := members{}
		for id := range max(inputs(*randomSpecs/2), len(objectNames)*len(basePaths)) {
			op := w.operation(id)
			operations = append(operations, op)
			paths[op.path] = op.pathItem(id)
		}
		_, h := startServer(t, specText("3.1.0", paths, schemas), validate)

		outcomes := map[string]int{}
		ownRepeats := 0
		for _, op := range operations {
			validator := op.validator(t)
			for range 200 {
				body := w.value(op.schema, 4)
				if validator.Validate(body) != nil {
					continue
				}
				outcome := op.checkJSON(t, h, body)
				outcomes[outcome]++
				if op.names == nil && outcome == repeatedField {
					ownRepeats++
				}
				op.checkUpload(t, h, encodeJSON(body))
			}
		}
		t.Logf("validate %t: %v, and %d repeats in own operations", validate, outcomes, ownRepeats)
		if len(outcomes) != 3 || w.addsUndeclared && ownRepeats == 0 {
			t.Error("the bodies don't cover acceptance and both rejections")
		}
	}
}

// nameTree maps the fields that name an operation's object to the name fields nested in them.
type nameTree map[string]nameTree

// These tables restate the manual instead of sharing the runtime's.
var (
	qualifiedName = nameTree{"namespace": nil, "name": nil}
	objectNames   = map[string]nameTree{
		"/extension":                     nil,
		"/namespaces":                    {"namespace": nil},
		"/namespaces/{ns}/tables":        {"name": nil},
		"/namespaces/{ns}/views":         {"name": nil},
		"/namespaces/{ns}/register":      {"name": nil},
		"/namespaces/{ns}/register-view": {"name": nil},
		"/namespaces/{ns}/tables/{t}":    {"identifier": qualifiedName},
		"/namespaces/{ns}/views/{v}":     {"identifier": qualifiedName},
		"/transactions/commit":           {"table-changes": {"identifier": qualifiedName}},
		"/tables/rename":                 {"source": qualifiedName, "destination": qualifiedName},
		"/views/rename":                  {"source": qualifiedName, "destination": qualifiedName},
	}
	pluralFields = []string{"namespaces", "identifiers"}
	levelFields  = append([]string{"namespace", "default-namespace", "identifier", "function"}, pluralFields...)
	levelSchemas = members{"Namespace": stringList, "CatalogObjectIdentifier": stringList}
	stringList   = members{"type": "array", "items": members{"type": "string"}}
)

// basePaths are the places where a spec may put an operation.
var basePaths = []string{"/v1/{prefix}", "/v1/admin", "/v1/{catalog}"}

type namedOperation struct {
	path   string
	schema members
	names  nameTree
	hasKey bool
}

var templateParameter = regexp.MustCompile(`\{(\w+)\}`)

func (op namedOperation) pathItem(id int) members {
	var parameters []any
	for _, match := range templateParameter.FindAllStringSubmatch(op.path, -1) {
		parameters = append(parameters, members{"name": match[1], "in": "path", "required": true, "schema": members{"type": "string"}})
	}
	if op.hasKey {
		parameters = append(parameters, members{"name": "Idempotency-Key", "in": "header", "schema": members{"type": "string"}})
	}
	return members{"post": members{
		"operationId": operationID(id),
		"parameters":  parameters,
		"responses":   members{"204": members{"description": "done"}},
		"requestBody": members{"content": members{
			"application/json":         members{"schema": op.schema},
			"application/octet-stream": members{},
		}},
	}}
}

func (op namedOperation) validator(t *testing.T) *jsonschema.Schema {
	t.Helper()
	compiler := jsonschema.NewCompiler()
	root := members{"allOf": []any{op.schema}, "components": members{"schemas": levelSchemas}}
	if err := compiler.AddResource("file:///body.json", root); err != nil {
		t.Fatal(err)
	}
	return compiler.MustCompile("file:///body.json")
}

func (op namedOperation) send(t *testing.T, h *harness, mediaType string, body []byte) (got served) {
	t.Helper()
	target := templateParameter.ReplaceAllString(op.path, "x")
	if err := h.exchange(members{"Target": target, "Header": http.Header{"Content-Type": {mediaType}}, "Body": body}, &got); err != nil {
		t.Fatal(err)
	}
	return got
}

const repeatedField = "repeats the field"

// checkJSON sends a valid body and returns its outcome.
func (op namedOperation) checkJSON(t *testing.T, h *harness, body any) string {
	t.Helper()
	const unchanged = "unchanged"
	want := unchanged
	isOwn := op.names == nil
	if repeatsName(body, op.names) || isOwn && repeatsProperty(body, op.schema, 2) {
		want = repeatedField
	} else if hasJoinedLevel(body, op.schema, false) {
		want = "must not have a level that contains the byte 0x1F"
	}

	got := op.send(t, h, "application/json", encodeJSON(body))
	ok := got.Calls == 0 && got.Response.Status == http.StatusBadRequest && bytes.Contains(got.Response.Body, []byte(want))
	if want == unchanged {
		received, err := decodeJSON(got.Received["body"])
		ok = err == nil && reflect.DeepEqual(received, body)
	}
	if !ok {
		t.Fatalf("%s: got %d %s, want %q\nschema:   %s\nsent:     %s\nreceived: %s",
			op.path, got.Response.Status, got.Response.Body, want, encodeJSON(op.schema), encodeJSON(body), got.Received["body"])
	}
	return want
}

func (op namedOperation) checkUpload(t *testing.T, h *harness, file []byte) {
	t.Helper()
	got := op.send(t, h, "application/octet-stream", file)
	if !bytes.Equal(got.Received["body"], encodeJSON(file)) {
		t.Fatalf("%s: the upload %s got %d %s and arrived as %s", op.path, file, got.Response.Status, got.Response.Body, got.Received["body"])
	}
}

// repeatsName reports whether a value has two copies of a name field with the same JSON type.
func repeatsName(value any, names nameTree) bool {
	if list, ok := value.([]any); ok {
		return slices.ContainsFunc(list, func(element any) bool { return repeatsName(element, names) })
	}
	object, _ := value.(members)
	for name, field := range object {
		lower := strings.ToLower(name)
		parts, isName := names[lower]
		isCopy := name != lower && reflect.TypeOf(object[lower]) == reflect.TypeOf(field)
		if isName && (isCopy || repeatsName(field, parts)) {
			return true
		}
	}
	return false
}

// repeatsProperty reports whether an object in the top levels of a value has a declared property
// next to an undeclared spelling of it. Arrays don't count as levels.
func repeatsProperty(value any, schema members, levels int) bool {
	if variants, ok := schema["anyOf"].([]any); ok {
		schema = variants[0].(members) // the other variant is a boolean
	}
	if list, ok := value.([]any); ok {
		items, _ := schema["items"].(members)
		return slices.ContainsFunc(list, func(element any) bool { return repeatsProperty(element, items, levels) })
	}
	object, _ := value.(members)
	properties, _ := schema["properties"].(members)
	for name, field := range object {
		for other := range object {
			isCopy := properties[name] != nil && properties[other] == nil && strings.EqualFold(name, other)
			if isCopy && schema["additionalProperties"] == nil {
				return true
			}
		}
		if levels > 1 && repeatsProperty(field, fieldSchema(schema, name), levels-1) {
			return true
		}
	}
	return false
}

// hasJoinedLevel reports whether a value contains a namespace level with 0x1F. isLevel says that
// the value is an element of an array of levels.
func hasJoinedLevel(value any, schema members, isLevel bool) bool {
	switch value := value.(type) {
	case string:
		return isLevel && strings.Contains(value, "\x1f")
	case []any:
		items, _ := schema["items"].(members)
		holdsLevels := isLevel || schema["$ref"] != nil
		return slices.ContainsFunc(value, func(element any) bool { return hasJoinedLevel(element, items, holdsLevels) })
	case members:
		for name, field := range value {
			declared := fieldSchema(schema, name)
			if variants, ok := declared["anyOf"].([]any); ok {
				declared = variants[0].(members) // the other variant is a boolean
			}
			name = strings.ToLower(name)
			_, isArray := field.([]any)
			isExempt := slices.Contains(pluralFields, name) && reflect.DeepEqual(declared, stringList)
			if hasJoinedLevel(field, declared, isArray && slices.Contains(levelFields, name) && !isExempt) {
				return true
			}
		}
	}
	return false
}

// fieldSchema returns the schema of a property or map value, or nil if it is undeclared.
func fieldSchema(object members, name string) members {
	properties, _ := object["properties"].(members)
	if schema, ok := properties[name].(members); ok {
		return schema
	}
	schema, _ := object["additionalProperties"].(members)
	return schema
}

// namedBodyWriter generates schemas and values whose field names and map keys are special to the
// runtime.
type namedBodyWriter struct {
	specWriter
	addsUndeclared bool
}

func (w namedBodyWriter) operation(id int) namedOperation {
	path := sortedKeys(objectNames)[id%len(objectNames)]
	names := objectNames[path]
	base := basePaths[id/len(objectNames)%len(basePaths)]
	return namedOperation{fmt.Sprint("/base", id, base, path), w.object(2, names), names, w.oneIn(2)}
}

// spellings returns a name in lowercase, capitalized, or both.
func (w namedBodyWriter) spellings(name string) []string {
	capitalized := strings.ToUpper(name[:1]) + name[1:]
	return pick(w.specWriter, []string{name}, []string{capitalized}, []string{name, capitalized})
}

func (w namedBodyWriter) specialName() string {
	group := pick(w.specWriter, pluralFields, levelFields,
		[]string{"name", "namespace", "identifier", "source", "destination", "table-changes"},
		[]string{"updates", "updated", "removals", "removed", "requirements", "action", "type", "snapshot-id", "parent", "config"})
	return pick(w.specWriter, group...)
}

// object returns an object schema with the given name fields and two random ones.
func (w namedBodyWriter) object(depth int, names nameTree) members {
	properties := members{}
	for _, name := range append(sortedKeys(names), w.specialName(), w.specialName()) {
		schema := w.property(depth - 1)
		if names[name] != nil {
			schema = w.object(depth-1, names[name])
		}
		if name == "table-changes" {
			schema = members{"type": "array", "items": schema}
		}
		if len(schema) > 0 && w.oneIn(6) {
			schema = members{"anyOf": []any{schema, members{"type": "boolean"}}}
		}
		for _, spelling := range w.spellings(name) {
			properties[spelling] = schema
		}
	}
	object := members{"type": "object", "properties": properties}
	if names == nil && w.oneIn(5) {
		object["additionalProperties"] = members{}
	}
	return object
}

func (w namedBodyWriter) property(depth int) members {
	if depth < 0 || w.oneIn(2) {
		levels := members{"$ref": "#/components/schemas/" + pick(w.specWriter, sortedKeys(levelSchemas)...)}
		return pick(w.specWriter, members{"type": "string"}, stringList, stringList, levels, members{})
	}
	switch w.IntN(3) {
	case 0:
		return members{"type": "array", "items": w.property(depth - 1)}
	case 1:
		return members{"type": "object", "additionalProperties": w.property(depth - 1)}
	}
	return w.object(depth, nil)
}

// value returns a value that usually matches the schema. The validator has the last word.
func (w namedBodyWriter) value(schema members, depth int) any {
	if variants, ok := schema["anyOf"].([]any); ok {
		schema = pick(w.specWriter, variants...).(members)
	}
	if schema["$ref"] != nil {
		schema = stringList
	}
	kind := schema["type"]
	if kind == nil && depth > 0 || w.oneIn(100) {
		kind = pick(w.specWriter, "string", "array", "object", "boolean")
	}
	switch kind {
	case "boolean":
		return w.oneIn(2)
	case "array":
		items, _ := schema["items"].(members)
		list := []any{}
		for range w.IntN(3) {
			list = append(list, w.value(items, depth-1))
		}
		return list
	case "object":
		return w.objectValue(schema, depth)
	}
	return pick(w.specWriter, "hr", "hr.pay", "hr\x1fpay", "hr\x1epay", `hr\u001fpay`)
}

func (w namedBodyWriter) objectValue(schema members, depth int) members {
	properties, _ := schema["properties"].(members)
	names := sortedKeys(properties)
	if properties == nil || w.addsUndeclared && w.oneIn(2) {
		names = append(names, w.spellings(w.specialName())...)
	}
	if len(properties) > 0 && w.addsUndeclared && w.oneIn(4) {
		names = append(names, w.spellings(strings.ToLower(pick(w.specWriter, sortedKeys(properties)...)))...)
	}
	object := members{}
	for _, name := range names {
		if !w.oneIn(3) {
			object[name] = w.value(fieldSchema(schema, name), depth-1)
		}
	}
	return object
}
