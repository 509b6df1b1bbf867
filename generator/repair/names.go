package repair

import (
	"fmt"
	"go/token"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/oapi"
)

// declaredNames are the names that the generated code always declares.
var declaredNames = []string{"API", "FindOperation", "Handler", "KeyHeader", "Operations", "Register", "Routes"}

// nameInlineSchemas moves the inline schemas of request bodies, success responses and JSON parameters
// to the components, because generated functions need a name for their types. Strings, numbers and booleans stay inline.
func (r *repairer) nameInlineSchemas() {
	for _, item := range r.PathItems() {
		for _, method := range document.Methods {
			op := item.Get(method)
			if op == nil {
				continue
			}
			id := oapi.TypeName(op.Get("operationId").Str())
			r.moveToComponents(op.Get("requestBody"), id+"Request")
			for _, parameter := range slices.Concat(item.Get("parameters").Elements(), op.Get("parameters").Elements()) {
				r.moveToComponents(parameter, id+oapi.TypeName(r.Resolve(parameter).Get("name").Str()))
			}
			for status, response := range op.Get("responses").Members() {
				if strings.HasPrefix(status, "2") || status == "default" {
					r.moveToComponents(response, id+"Response")
				}
			}
		}
	}
}

// moveToComponents moves the inline schemas of a request body, response or parameter to the components, under
// the given name. If holder is a $ref, the schemas get the name of the component to which it refers.
func (r *repairer) moveToComponents(holder *document.Node, name string) {
	if ref, isRef := holder.Ref(); isRef {
		name = ref.Last()
	}
	for mediaType, media := range r.Resolve(holder).Get("content").Members() {
		schema, tag := media.Get("schema"), goNameSuffix(mediaType)
		hasType := typeOf(schema) == "object" || typeOf(schema) == "array" || isUnion(schema) || schema.Has("allOf")
		if !hasType || schema.Has("x-go-type") || tag != "Formdata" && !strings.HasSuffix(strings.ToLower(tag), "json") {
			continue
		}
		if r.schemas() == nil {
			if !r.Root.Has("components") {
				r.Root.Set("components", document.NewObject())
			}
			r.Root.Get("components").Set("schemas", document.NewObject())
		}
		unique := name
		for n := 2; r.schemas().Has(unique); n++ {
			unique = fmt.Sprint(name, n)
		}
		moved := *schema
		r.schemas().Set(unique, &moved)
		schema.Fields = []document.Field{{Name: "$ref", Value: document.NewString(schemaPointer(unique).Ref())}}
	}
}

// renameConflictingSchemas renames a component schema if another schema, an operation or the generated code
// already uses its Go name.
func (r *repairer) renameConflictingSchemas() {
	taken := r.operationGoNames()
	for _, name := range declaredNames {
		taken[name] = true
	}
	for _, schema := range r.listSchemas() {
		unique := schema.Name
		for n := 1; taken[oapi.TypeName(unique)]; n++ {
			unique = schema.Name + "Schema"
			if n > 1 {
				unique += fmt.Sprint(n)
			}
		}
		taken[oapi.TypeName(unique)] = true
		if unique != schema.Name {
			r.report("name", schemaPointer(schema.Name), "the Go name %s is taken; its Go name is %s",
				oapi.TypeName(schema.Name), oapi.TypeName(unique))
			r.renameSchema(schema.Name, unique)
		}
	}
}

// operationGoNames returns the names of the Go types that oapi-codegen and the templates declare for operations.
func (r *repairer) operationGoNames() map[string]bool {
	taken := map[string]bool{}
	for _, item := range r.PathItems() {
		for _, method := range document.Methods {
			op := item.Get(method)
			if op == nil {
				continue
			}
			id := oapi.TypeName(op.Get("operationId").Str())
			taken["Operation"+id], taken[id+"Input"], taken[id+"Params"] = true, true, true
			for mediaType := range r.Resolve(op.Get("requestBody")).Get("content").Members() {
				tag := goNameSuffix(mediaType)
				taken[id+tag+"Body"], taken[id+tag+"RequestBody"] = true, true
			}
		}
	}
	return taken
}

// goNameSuffix returns the suffix that oapi-codegen adds to Go names for a media type, such as JSON.
func goNameSuffix(mediaType string) string {
	switch {
	case mediaType == "application/json":
		return "JSON"
	case mediaType == "text/plain":
		return "Text"
	case mediaType == "application/x-www-form-urlencoded":
		return "Formdata"
	case strings.HasPrefix(mediaType, "multipart/"):
		return "Multipart"
	}
	return oapi.TypeName(mediaType)
}

// renameSchema renames a component schema and all references to it.
func (r *repairer) renameSchema(from, to string) {
	r.schemas().Rename(from, to)
	oldRef, newRef := schemaPointer(from).Ref(), document.NewString(schemaPointer(to).Ref())
	r.WalkStructure(func(_ document.Pointer, n *document.Node) {
		if n.Get("$ref").Str() == oldRef {
			n.Set("$ref", newRef)
		}
		for value, target := range n.At("discriminator", "mapping").Members() {
			if document.SchemaName(target.Str()) == from {
				n.At("discriminator", "mapping").Set(value, newRef)
			}
		}
	})
}

// applyRenames gives component schemas the Go names that the configuration lists.
func (r *repairer) applyRenames(renames map[string]string) {
	for _, from := range slices.Sorted(maps.Keys(renames)) {
		switch to := renames[from]; {
		case !r.schemas().Has(from):
			r.err = fmt.Errorf("renames: the spec has no schema %s", from)
		case oapi.TypeName(to) != to || !token.IsExported(to):
			r.err = fmt.Errorf("renames: %s: %q is not an exported Go name", from, to)
		case r.schemas().Has(to):
			r.err = fmt.Errorf("renames: %s: the spec already has a schema %s", from, to)
		default:
			r.report("name", schemaPointer(from), "its Go name is %s, by configuration", to)
			r.renameSchema(from, to)
		}
	}
}
