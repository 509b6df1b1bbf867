package golden

import (
	"fmt"
	"math/rand/v2"
)

// specWriter generates small random specs with a single operation.
type specWriter struct {
	*rand.Rand
	id   int // part of all names, so that specs can be merged
	is31 bool
}

type members = map[string]any

// styles lists the styles that OpenAPI allows in each parameter location. Repeats add weight.
var styles = map[string][]string{
	"path": {"simple", "simple", "label", "matrix"}, "header": {"simple"}, "cookie": {"form"},
	"query": {"form", "form", "form", "spaceDelimited", "pipeDelimited", "deepObject"},
}

// oneIn returns true with probability 1/n.
func (w specWriter) oneIn(n int) bool { return w.IntN(n) == 0 }

func pick[T any](w specWriter, values ...T) T { return values[w.IntN(len(values))] }

// operationID returns the operationId of random spec number id.
func operationID(id int) string { return fmt.Sprintf("op%d", id) }

// spec generates the path, the path item and the component schemas of a random spec.
func (w specWriter) spec() (path string, item, schemas members) {
	schemas = members{}
	for i := range w.IntN(3) {
		schemas[fmt.Sprintf("S%dx%d", w.id, i)] = w.schema(2, schemas)
	}
	path = "/" + operationID(w.id)
	operation := members{"operationId": operationID(w.id), "responses": w.responses(schemas)}
	item = members{"post": operation, "parameters": []any{members{"name": keyHeader, "in": "header", "schema": members{"type": "string"}}}}
	taken := map[string]bool{}
	for range w.IntN(4) {
		p := w.parameter(schemas)
		name, in := p["name"].(string), p["in"].(string)
		if taken[in+name] {
			continue
		}
		if taken[in] && (in == "query" || in == "cookie") && p["schema"] != nil { // the members of two objects would mix
			p["schema"] = w.scalarSchema()
		}
		taken[in], taken[in+name] = true, true
		if in == "path" {
			path += "/{" + name + "}"
		}
		holder := pick(w, item, operation, operation)
		list, _ := holder["parameters"].([]any)
		holder["parameters"] = append(list, p)
	}
	if len(taken) == 0 || w.oneIn(2) {
		content := members{}
		for range 1 + w.IntN(2) {
			mediaType, media := w.body(schemas)
			content[mediaType] = media
		}
		operation["requestBody"] = members{"content": content, "required": w.oneIn(2)}
	}
	return path, item, schemas
}

// responses generates a success response with up to three headers.
func (w specWriter) responses(schemas members) members {
	headers := members{}
	for range w.IntN(4) {
		headers[pick(w, "ETag", "Location", "x-rate", "X-Next-Page")] = members{"schema": w.scalarSchema()}
	}
	response := members{"description": "done", "headers": headers}
	switch mediaType := pick(w, "", "application/json", "application/json", "application/vnd.a+json", "text/plain", "image/png"); mediaType {
	case "":
		return members{"204": response}
	case "text/plain", "image/png":
		response["content"] = members{mediaType: members{"schema": members{"type": "string"}}}
	default:
		response["content"] = members{mediaType: members{"schema": w.schema(2, schemas)}}
	}
	return members{pick(w, "200", "201", "202"): response}
}

func (w specWriter) parameter(schemas members) members {
	in := pick(w, "path", "query", "query", "query", "header", "cookie")
	p := members{"name": pick(w, "p", "q-r", "s"), "in": in, "required": in == "path" || w.oneIn(3)}
	if w.oneIn(6) {
		p["content"] = members{pick(w, "application/json", "application/json", "text/plain"): members{"schema": w.schema(2, schemas)}}
		return p
	}
	p["schema"] = w.schema(pick(w, 0, 0, 1, 1, 2), schemas)
	if w.oneIn(2) {
		p["style"] = pick(w, styles[in]...)
	}
	if w.oneIn(2) {
		p["explode"] = w.oneIn(2)
	}
	if in == "query" && w.oneIn(20) {
		p["allowReserved"] = true
	}
	return p
}

func (w specWriter) body(schemas members) (mediaType string, media members) {
	switch mediaType = pick(w, "application/json", "application/json", "application/merge-patch+json", "application/x-www-form-urlencoded",
		"application/x-www-form-urlencoded", "text/plain", "application/octet-stream", "image/png", "image/*", "multipart/form-data"); mediaType {
	case "application/json", "application/merge-patch+json":
		return mediaType, members{"schema": w.schema(3, schemas)}
	case "application/x-www-form-urlencoded":
		depth := pick(w, 0, 0, 1, 2)
		media = members{"schema": w.objectSchema(depth, schemas)}
		if w.oneIn(4) {
			media["schema"] = members{pick(w, "allOf", "anyOf"): []any{w.objectSchema(depth, schemas, "a", "b"), w.objectSchema(depth, schemas)}}
		}
		if w.oneIn(5) {
			media["encoding"] = members{"c": members{"style": "form", "explode": w.oneIn(2)}}
		}
		return mediaType, media
	case "text/plain":
		return mediaType, members{"schema": w.scalarSchema()}
	}
	return mediaType, members{"schema": members{"type": "string", "format": "binary"}}
}

// schema returns a schema of at most the given depth, which may refer to the component schemas.
func (w specWriter) schema(depth int, schemas members) members {
	if len(schemas) > 0 && w.oneIn(5) {
		return members{"$ref": "#/components/schemas/" + pick(w, sortedKeys(schemas)...)}
	}
	if depth == 0 {
		return w.maybeNullable(w.scalarSchema())
	}
	switch w.IntN(9) {
	case 0, 1:
		return w.maybeNullable(w.objectSchema(depth-1, schemas))
	case 2, 3, 4:
		return w.maybeNullable(members{"type": "array", "items": w.schema(depth-1, schemas)})
	case 5:
		return members{pick(w, "oneOf", "anyOf"): []any{w.schema(depth-1, schemas), w.schema(depth-1, schemas)}}
	case 6:
		return members{"allOf": []any{w.schema(depth-1, schemas)}}
	case 7:
		return members{"allOf": []any{w.objectSchema(depth-1, schemas, "a", "b"), w.objectSchema(depth-1, schemas)}}
	}
	return w.maybeNullable(w.scalarSchema())
}

// objectSchema returns an object schema with some of the named properties, or of a default set if
// names is empty.
func (w specWriter) objectSchema(depth int, schemas members, names ...string) members {
	properties, required := members{}, []any{}
	if len(names) == 0 {
		names = []string{"c", "D", "e-f", "größe"}
	}
	for _, name := range names[:1+w.IntN(len(names))] {
		properties[name] = w.schema(depth, schemas)
		if w.oneIn(3) {
			required = append(required, name)
		}
	}
	o := members{"type": "object", "properties": properties}
	if len(required) > 0 {
		o["required"] = required
	}
	if w.oneIn(6) {
		o["additionalProperties"] = pick[any](w, true, false, w.schema(depth, schemas))
	}
	return o
}

func (w specWriter) scalarSchema() members {
	return pick(w,
		members{"type": "string"}, members{"type": "string"}, members{"type": "string", "format": "date-time"},
		members{"type": "string", "enum": []any{"a", "b c", "d,e"}}, members{"enum": []any{"x", 1}},
		members{"type": "integer"}, members{"type": "integer", "format": "int32"}, members{"type": "integer", "enum": []any{1, 2}},
		members{"type": "number"}, members{"type": "number", "format": "double"}, members{"type": "boolean"})
}

// maybeNullable occasionally makes schema nullable.
func (w specWriter) maybeNullable(schema members) members {
	name, isTyped := schema["type"].(string)
	if !isTyped || schema["enum"] != nil || !w.oneIn(6) {
		return schema
	}
	if w.is31 {
		schema["type"] = []any{name, "null"}
	} else {
		schema["nullable"] = true
	}
	return schema
}
