package golden

import (
	"strings"
	"testing"
)

// go/types panics on these types if it visits the alias before the struct.
func TestAliasCycleThroughNullable(t *testing.T) {
	t.Parallel()
	const spec = `openapi: 3.1.0
info: {title: Trees, version: "1"}
paths:
  /trees:
    get:
      operationId: listTrees
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/All"}}}}
components:
  schemas:
    All: {type: object, properties: {forest: {$ref: "#/components/schemas/Forest"}}}
    Forest: {type: array, items: {$ref: "#/components/schemas/Tree"}}
    Tree:
      type: object
      properties:
        below: {type: [array, "null"], items: {$ref: "#/components/schemas/Forest"}}
`
	m := newModule(t)
	a := m.generate(t, "trees", []byte(spec), specConfig("openapi.yaml"))
	if warnings := strings.Join(a.Warnings, "\n"); !strings.Contains(warnings, "Forest contains itself") {
		t.Errorf("the warnings don't name Forest:\n%s", warnings)
	}
	m.runGo(t, "build", "./...")
}
