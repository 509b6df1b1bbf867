package golden

import (
	"fmt"
	"strings"
	"testing"
)

// TestNewVariant checks that a visitor stops compiling when the spec adds a variant to its union.
// The spec also takes the visitor's usual names, so the generator must choose others.
func TestNewVariant(t *testing.T) {
	t.Parallel()
	const spec = `
openapi: 3.1.0
info: {title: Pets, version: "1"}
paths:
  /pets:
    post:
      operationId: add
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Pet"}}}}
      responses: {"204": {description: added}}
components:
  schemas:
    Pet:
      properties: {visit: {$ref: "#/components/schemas/PetVisitor"}}
      oneOf: [{$ref: "#/components/schemas/Cat"}%s]
    PetVisitor: {type: string}
    Cat: {type: object, required: [lives], properties: {lives: {type: integer}}}
    Dog: {type: object, required: [tricks], properties: {tricks: {type: integer}}}
`
	m := newModule(t)
	m.write(t, "pets/backend.go", []byte(`package pets

type backend struct{}

func (backend) VisitCat(Cat) error { return nil }

var _ = Pet{Visit: new(PetVisitor)}.VisitVariant(backend{})
`))
	m.generate(t, "pets", fmt.Appendf(nil, spec, ""), specConfig("pets.yaml"))
	m.runGo(t, "build", "./pets")
	m.generate(t, "pets", fmt.Appendf(nil, spec, `, {$ref: "#/components/schemas/Dog"}`), specConfig("pets.yaml"))
	if out, err := m.goCommand("build", "./pets").CombinedOutput(); !strings.Contains(string(out), "missing method VisitDog") {
		t.Errorf("go build error = %v, want it to report the missing method VisitDog:\n%s", err, out)
	}
}
