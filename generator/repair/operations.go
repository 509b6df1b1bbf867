package repair

import (
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// convertHeaderParameters replaces each response header that is a $ref to a parameter with a real
// header that has the parameter's name and schema.
func (r *repairer) convertHeaderParameters() {
	r.WalkStructure(func(p document.Pointer, n *document.Node) {
		headers := n.Get("headers")
		for key, header := range headers.Members() {
			ref, _ := header.Ref()
			if !strings.HasPrefix(string(ref), "/components/parameters/") {
				continue
			}
			converted := r.Resolve(header).Clone()
			name := converted.Get("name").Str()
			converted.Delete("name", "in", "allowEmptyValue", "allowReserved")
			headers.Set(key, converted)
			headers.Rename(key, name)
			r.report("header", p.To("headers", key), "a response header cannot refer to a parameter; it is now the header %s", name)
		}
	})
}

// addTextTypes sets "type: string" on plain-text bodies, and on parameters and headers that have
// several types or none.
func (r *repairer) addTextTypes() {
	r.WalkStructure(func(p document.Pointer, n *document.Node) {
		schema := r.Resolve(n.Get("schema"))
		items := r.Resolve(schema.Get("items"))
		tokens := p.Tokens()
		isHeader := len(tokens) > 1 && tokens[len(tokens)-2] == "headers"
		isParameter := n.Has("in") || isHeader
		text := document.NewObject("type", "string")
		switch {
		case schema == nil:
			return
		case isParameter && r.lacksSingleType(items):
			text.RawReason = r.reasonForText(items, map[*document.Node]bool{})
			n.Set("schema", document.NewObject("type", "array", "items", text))
		case isParameter && r.lacksSingleType(schema):
			text.RawReason = r.reasonForText(schema, map[*document.Node]bool{})
			n.Set("schema", text)
		case p.Last() == "text/plain" && typeOf(schema) != "string":
			n.Set("schema", text)
		default:
			return
		}
		r.report("text", p, "its schema has no single type; it is now text")
	})
}

// lacksSingleType reports whether a schema, or the one that it wraps, is raw JSON or a union.
func (r *repairer) lacksSingleType(schema *document.Node) bool {
	for isWrappedRef(schema) {
		schema = r.allOfMembers(schema)[0]
	}
	return schema.IsRawJSON() || isUnion(schema)
}

// reasonForText returns why a number or boolean in a parameter's schema lost its type, or "". Other
// types need no warning, because they would be text anyway.
func (r *repairer) reasonForText(schema *document.Node, seen map[*document.Node]bool) string {
	schema = r.Resolve(schema)
	switch {
	case schema == nil, seen[schema]:
		return ""
	case r.rawScalars[schema]:
		return schema.RawReason
	}
	seen[schema] = true
	for _, part := range slices.Concat(variants(schema), schema.Get("allOf").Elements()) {
		if reason := r.reasonForText(part, seen); reason != "" {
			return reason
		}
	}
	return r.reasonForText(schema.Get("items"), seen)
}

// removeDefaultErrors marks the default responses that describe errors, so that they don't become
// the result of the operation's function. A default response counts as an error if the operation
// has a success response, or if its schema is used by other error responses and by no success
// response.
func (r *repairer) removeDefaultErrors() {
	schemaRef := func(response *document.Node) string {
		for _, media := range r.Resolve(response).Get("content").Members() {
			return media.At("schema", "$ref").Str()
		}
		return ""
	}

	inErrors := map[string]bool{}          // by $ref
	inResults := map[string]bool{"": true} // by $ref
	for _, op := range r.Operations() {
		for status, response := range op.Get("responses").Members() {
			if isSuccess(status) {
				inResults[schemaRef(response)] = true
			} else if status != "default" || declaresSuccess(op) {
				inErrors[schemaRef(response)] = true
			}
		}
	}

	for _, op := range r.Operations() {
		response := r.Resolve(op.At("responses", "default")).Clone()
		if !response.Has("content") {
			continue
		}
		ref := schemaRef(response)
		isErrorSchema := inErrors[ref] && !inResults[ref]
		if declaresSuccess(op) || isErrorSchema {
			response.MarkErrorResponse()
			op.Get("responses").Set("default", response)
		}
	}
}

// isSuccess reports whether status is a success or a redirect. 304 doesn't count, because it only
// accompanies another success.
func isSuccess(status string) bool { return status >= "2" && status < "4" && status != "304" }

func declaresSuccess(op *document.Node) bool {
	for status := range op.Get("responses").Members() {
		if isSuccess(status) {
			return true
		}
	}
	return false
}

var pathParameter = regexp.MustCompile(`\{([^{}]+)\}`)

// matchParameters reconciles each operation's parameters with its path. It declares missing path
// parameters as strings, and removes duplicates and path parameters that aren't in the path.
func (r *repairer) matchParameters() {
	for p, op := range r.Operations() {
		path := p.Tokens()[1]
		shared := r.pruneParameters(document.Pointer("/paths").To(path), path)
		own := r.pruneParameters(p, path)
		declared := slices.Concat(shared, own)

		for _, match := range pathParameter.FindAllStringSubmatch(path, -1) {
			if slices.Contains(declared, "path "+match[1]) {
				continue
			}
			text := document.NewObject("type", "string")
			parameter := document.NewObject("name", match[1], "in", "path", "required", document.NewBool(true), "schema", text)
			op.Set("parameters", &document.Node{Kind: document.Array, Items: append(op.Get("parameters").Elements(), parameter)})
			r.report("parameter", p, "it does not declare the path parameter %s; it is now a string", match[1])
		}
	}
}

// pruneParameters does the removals for matchParameters in one operation or path item. It returns
// the remaining parameters in the form "query limit".
func (r *repairer) pruneParameters(holder document.Pointer, path string) (kept []string) {
	list := r.Lookup(holder.To("parameters"))
	if list == nil {
		return nil
	}
	list.Items = slices.DeleteFunc(list.Items, func(parameter *document.Node) bool {
		in := r.Resolve(parameter).Get("in").Str()
		name := r.Resolve(parameter).Get("name").Str()
		switch {
		case slices.Contains(kept, in+" "+name):
			r.report("parameter", holder, "it declares the parameter %s twice; the first declaration is used", name)
		case in == "path" && !strings.Contains(path, "{"+name+"}"):
			r.report("parameter", holder, "the path has no parameter %s; its declaration is ignored", name)
		default:
			kept = append(kept, in+" "+name)
			return false
		}
		return true
	})
	return kept
}
