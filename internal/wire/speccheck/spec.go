// Package speccheck validates requests and responses against the Iceberg REST spec. The conformance
// suites use it on any server's responses, and the project's tests use it on all of their traffic.
// Start with [New], [Spec.CheckRequest] and [Spec.CheckResponse].
//
// It shares no code with the generator or the runtime, so that it can catch their bugs.
package speccheck

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

const (
	documentURL  = "urn:iceberg:rest"
	wrappedError = "#/components/schemas/IcebergErrorResponse"
	bareError    = "#/components/schemas/ErrorModel"
	jsonType     = "application/json"
)

// Object is a decoded JSON object.
type Object = map[string]any

// Spec holds the spec's operations and compiled schemas. It is safe for concurrent use.
type Spec struct {
	operations map[string]*operation         // by operationId
	routes     []route                       // fixed segments come before parameters
	schemas    map[string]*jsonschema.Schema // by reference
}

// operation refers to its schemas by their keys in Spec.schemas. An empty key means no body.
type operation struct {
	id, method     string
	parameters     []parameter
	body, bodyType string
	needsBody      bool
	responses      map[string]string // by status, such as 200 or 5XX
}

// New compiles a YAML document, such as the one in package spec, after applying the corrections to it.
func New(document []byte, corrections ...func(spec Object)) (*Spec, error) {
	l := loader{compiler: jsonschema.NewCompiler(), schemas: map[string]*jsonschema.Schema{}}
	if err := yaml.Unmarshal(document, &l.document); err != nil {
		return nil, fmt.Errorf("parsing the spec: %w", err)
	}
	for _, correct := range corrections {
		correct(l.document)
	}
	toJSONSchema(l.document)
	if err := l.compiler.AddResource(documentURL, l.document); err != nil {
		return nil, fmt.Errorf("parsing the spec: %w", err)
	}
	s := &Spec{operations: map[string]*operation{}, schemas: l.schemas}
	for path, item := range Member(l.document, "paths") {
		for method, node := range Member(item) {
			if id, ok := Member(node)["operationId"].(string); ok {
				s.operations[id] = l.operation(id, path, method)
				s.addRoutes(path, s.operations[id])
			}
		}
	}
	return s, l.err
}

// loader compiles the schemas of operations, and keeps the first error.
type loader struct {
	document Object
	compiler *jsonschema.Compiler
	schemas  map[string]*jsonschema.Schema
	err      error
}

func (l *loader) operation(id, path, method string) *operation {
	item, itemRef := Member(l.document, "paths", path), "#/paths/"+jsonread.EscapePointerToken(path)
	node := Member(item, method)
	op := &operation{
		id: id, method: strings.ToUpper(method), responses: map[string]string{},
		parameters: append(l.parameters(item, itemRef), l.parameters(node, itemRef+"/"+method)...),
		needsBody:  Member(node, "requestBody")["required"] == true,
	}
	for mediaType, content := range Member(node, "requestBody", "content") {
		op.body, op.bodyType = l.compile(refOf(Member(content, "schema"))), mediaType
	}
	for status, response := range Member(node, "responses") {
		op.responses[status] = l.compile(refOf(Member(resolve(l.document, response), "content", jsonType, "schema")))
	}
	return op
}

// parameters returns the query and header parameters of a path or operation. Path parameters are
// skipped, since they may be any string.
func (l *loader) parameters(owner Object, ownerRef string) (parameters []parameter) {
	list, _ := owner["parameters"].([]any)
	for i, entry := range list {
		if node := resolve(l.document, entry); node["in"] != "path" && node["schema"] != nil {
			ref := cmp.Or(refOf(entry), fmt.Sprintf("%s/parameters/%d", ownerRef, i))
			parameters = append(parameters, parameter{
				in: fmt.Sprint(node["in"]), name: fmt.Sprint(node["name"]), required: node["required"] == true,
				jsonType: fmt.Sprint(Member(node, "schema")["type"]), schema: l.compile(ref + "/schema"),
			})
		}
	}
	return parameters
}

// compile compiles the schema at ref into l.schemas and returns ref.
func (l *loader) compile(ref string) string {
	if ref != "" && l.err == nil {
		if l.schemas[ref], l.err = l.compiler.Compile(documentURL + ref); l.err != nil {
			l.err = fmt.Errorf("compiling %s of the spec: %w", ref, l.err)
		}
	}
	return ref
}
