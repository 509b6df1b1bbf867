package schema

import (
	"fmt"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/spec"
)

const (
	documentURL  = "urn:iceberg:rest"
	wrappedError = "#/components/schemas/IcebergErrorResponse"
	bareError    = "#/components/schemas/ErrorModel"
)

// Spec contains the responses that Iceberg's spec declares.
type Spec struct {
	// responses contains the reference to the schema of a body, by operationId and status. It is "" without a body.
	responses map[string]map[string]string
	schemas   map[string]*jsonschema.Schema // by reference
}

var load = sync.OnceValues(parse)

// Load returns the spec of package spec.
func Load() (*Spec, error) { return load() }

func parse() (*Spec, error) {
	var document map[string]any
	if err := yaml.Unmarshal(spec.Document(), &document); err != nil {
		return nil, fmt.Errorf("parsing the spec: %w", err)
	}
	// The table spec allows null for a table without snapshots, and the Java library writes it in format 3.
	member(document, "components", "schemas", "TableMetadata", "properties", "current-snapshot-id")["nullable"] = true
	toJSONSchema(document)
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource(documentURL, document); err != nil {
		return nil, fmt.Errorf("parsing the spec: %w", err)
	}
	s := &Spec{responses: map[string]map[string]string{}, schemas: map[string]*jsonschema.Schema{}}
	for _, op := range generated.Operations {
		s.responses[op.ID] = map[string]string{}
		for status, response := range member(document, "paths", op.Path, strings.ToLower(op.Method), "responses") {
			if ref, ok := member(response)["$ref"].(string); ok {
				response = member(document, strings.Split(ref, "/")[1:]...)
			}
			ref, _ := member(response, "content", "application/json", "schema")["$ref"].(string)
			if s.responses[op.ID][status] = ref; ref == "" {
				continue
			}
			var err error
			if s.schemas[ref], err = compiler.Compile(documentURL + ref); err != nil {
				return nil, fmt.Errorf("compiling %s of the spec: %w", ref, err)
			}
		}
	}
	return s, nil
}

// member returns the object at a path in a JSON value, or nil.
func member(value any, names ...string) map[string]any {
	object, _ := value.(map[string]any)
	for _, name := range names {
		object, _ = object[name].(map[string]any)
	}
	return object
}

// toJSONSchema replaces the keywords that would make correct responses invalid. JSON Schema does not know nullable.
// The alternatives of the spec's oneOf overlap: 1 is both an integer and a long.
func toJSONSchema(value any) {
	switch node := value.(type) {
	case []any:
		for _, child := range node {
			toJSONSchema(child)
		}
	case map[string]any:
		if node["nullable"] == true && node["type"] != nil {
			node["type"] = []any{node["type"], "null"}
		}
		if alternatives, ok := node["oneOf"]; ok {
			node["anyOf"] = alternatives
			delete(node, "oneOf")
		}
		for _, child := range node {
			toJSONSchema(child)
		}
	}
}
