package repair

import (
	"go/token"
	"slices"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/collision"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/oapi"
)

// declaredNames are the names that the generated code always declares.
var declaredNames = []string{"API", "FindOperation", "Handler", "KeyHeader", "Operations", "Register", "Routes"}

// nameInlineSchemas turns the inline schemas of request bodies, success responses and JSON
// parameters into components, because the generated functions need named types. Scalars stay
// inline.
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
				hasErrorStatus := status >= "4" && status < "6"
				isError := hasErrorStatus || response.IsErrorResponse()
				switch {
				case isError:
					r.moveToComponents(response, id+"Error"+strings.ToUpper(status[:1])+status[1:]+"Body")
				case strings.HasPrefix(status, "2") || status == "default":
					r.moveToComponents(response, id+"Response")
				}
			}
		}
	}
}

// moveToComponents turns the inline schemas of a request body, response or parameter into
// components with the given name. If holder is a $ref, they are named after its target instead.
func (r *repairer) moveToComponents(holder *document.Node, name string) {
	if ref, isRef := holder.Ref(); isRef {
		name = ref.Last()
	}
	for mediaType, media := range r.Resolve(holder).Get("content").Members() {
		schema := media.Get("schema")
		isContainer := typeOf(schema) == "object" || typeOf(schema) == "array"
		hasType := isContainer || isUnion(schema) || schema.Has("allOf")
		if hasType && !schema.Has("x-go-type") && hasSchemaType(mediaType) {
			r.moveToComponent(schema, name)
		}
	}
}

// renameConflictingSchemas renames each component schema that has no valid Go name, or whose Go
// name is already used by another schema, an operation or the generated code.
func (r *repairer) renameConflictingSchemas() {
	renamer := schemaRenamer{repairer: r}
	taken := r.operationGoNames()
	for _, name := range declaredNames {
		taken[name] = true
	}
	for _, schema := range r.listSchemas() {
		name := schema.Name
		goName := oapi.TypeName(schema.Name)
		// oapi-codegen can't follow a $ref that contains these characters.
		if strings.ContainsAny(name, "/~%#?\"`\\") || strings.ContainsFunc(name, unicode.IsControl) {
			name = goName
		}
		if !token.IsExported(goName) {
			name = ""
		}

		namesOtherSchema := name != schema.Name && r.schemas().Has(name)
		if name == "" || taken[goName] || namesOtherSchema {
			name = uniqueName(name+"Schema", func(name string) bool { return taken[oapi.TypeName(name)] || r.schemas().Has(name) })
			problem := "the Go name " + goName + " is taken"
			if !token.IsExported(goName) {
				problem = "its name cannot be converted to an exported Go name"
			}
			r.report("name", document.SchemaPointer(schema.Name), "%s; its Go name is %s", problem, oapi.TypeName(name))
		}
		taken[oapi.TypeName(name)] = true
		if name != schema.Name {
			renamer.rename(schema.Name, name)
		}
	}
}

// applySchemaGoNames renames component schemas to their x-go-name if Options.GoNames is set.
func (r *repairer) applySchemaGoNames() {
	renamer := schemaRenamer{repairer: r}
	// A base schema shares its position with the schema split off from it.
	done := map[document.Origin]bool{}
	for _, schema := range r.listSchemas() {
		name := r.goNameOf(schema.Value)
		hasOtherName := name != "" && name != schema.Name
		if r.useGoNames && hasOtherName && !done[schema.Value.Origin()] {
			name = uniqueName(name, r.schemas().Has)
			r.report("name", document.SchemaPointer(schema.Name), "its Go name is %s, as set by x-go-name", name)
			renamer.rename(schema.Name, name)
		}
		done[schema.Value.Origin()] = true
	}
}

// goNameOf returns the x-go-name of a schema or a parameter as an exported name, or "".
func (r *repairer) goNameOf(n *document.Node) string {
	return collision.StatedName(r.goNames[n.Origin()])
}

// operationGoNames returns the Go names that oapi-codegen and the templates declare for operations.
func (r *repairer) operationGoNames() map[string]bool {
	taken := map[string]bool{}
	for _, item := range r.PathItems() {
		for _, method := range document.Methods {
			op := item.Get(method)
			if op == nil {
				continue
			}
			id := oapi.TypeName(op.Get("operationId").Str())
			taken["Operation"+id] = true
			taken[id+"Input"] = true
			taken[id+"Params"] = true
			taken["Operation"+oapi.IdiomaticName(id)] = true
			taken[oapi.IdiomaticName(id)+"Input"] = true
			if stated := op.Get(extension.GoName).Str(); stated != "" {
				taken["Operation"+stated] = true
				taken[stated+"Input"] = true
			}
			for mediaType := range r.Resolve(op.Get("requestBody")).Get("content").Members() {
				tag := goNameSuffix(mediaType)
				taken[id+tag+"Body"] = true
				taken[id+tag+"RequestBody"] = true
			}
		}
	}
	return taken
}

// goNameSuffix returns the suffix that oapi-codegen adds to Go names for a media type, such as
// JSON.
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

// schemaRenamer renames component schemas, and walks the spec only once for all of them. Nothing
// else may change references while it is in use.
type schemaRenamer struct {
	*repairer
	referrers map[string][]*document.Node // by schema name; built on demand
}

// rename renames a component schema and all references to it.
func (r *schemaRenamer) rename(from, to string) {
	if r.referrers == nil {
		r.referrers = r.findReferrers()
	}
	r.schemas().Rename(from, to)
	oldRef := document.SchemaPointer(from).Ref()
	newRef := document.NewString(document.SchemaPointer(to).Ref())
	referrers := r.referrers[from]
	delete(r.referrers, from)
	for _, n := range referrers {
		keepDiscriminatorValue(n, from)
		if n.Get("$ref").Str() == oldRef {
			n.Set("$ref", newRef)
		}
		for value, target := range n.At("discriminator", "mapping").Members() {
			if document.SchemaName(target.Str()) == from {
				n.At("discriminator", "mapping").Set(value, newRef)
			}
		}
	}
	r.referrers[to] = append(r.referrers[to], referrers...)
}

// findReferrers returns the objects that name each schema in a $ref, a variant or a mapping,
// once each and parents first.
func (r *repairer) findReferrers() map[string][]*document.Node {
	referrers := map[string][]*document.Node{}
	r.WalkStructure(func(_ document.Pointer, n *document.Node) {
		add := func(ref *document.Node) {
			name := document.SchemaName(ref.Str())
			list := referrers[name]
			isListed := len(list) > 0 && list[len(list)-1] == n
			if ref != nil && !isListed {
				referrers[name] = append(list, n)
			}
		}
		add(n.Get("$ref"))
		for _, variant := range variants(n) {
			add(variant.Get("$ref"))
		}
		for _, target := range n.At("discriminator", "mapping").Members() {
			add(target)
		}
	})
	return referrers
}

// keepDiscriminatorValue adds a variant to a union's mapping if it is missing, so that renaming the
// variant doesn't change its implicit discriminator value.
func keepDiscriminatorValue(union *document.Node, variant string) {
	discriminator := union.Get("discriminator")
	ref := document.SchemaPointer(variant).Ref()
	if discriminator == nil || !slices.ContainsFunc(variants(union), func(n *document.Node) bool { return n.Get("$ref").Str() == ref }) {
		return
	}
	for value, target := range discriminator.Get("mapping").Members() {
		if value == variant || target.Str() == ref {
			return
		}
	}
	if !discriminator.Has("mapping") {
		discriminator.Set("mapping", document.NewObject())
	}
	discriminator.Get("mapping").Set(variant, document.NewString(ref))
}

// nameOperations applies each operation's x-go-name from original, and warns about collisions.
func (r *repairer) nameOperations(original *document.Document) {
	handled, warnings := collision.ResolveOperations(r.Document, original)
	for _, goName := range handled {
		r.markHandled(goName)
	}
	r.warn(warnings...)
}
