package generator_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

// chainOfDescribedRefs returns a spec in which each schema refers to the next one twice, so the
// number of copies that release 0.6 made doubles with each schema.
func chainOfDescribedRefs(length int) []byte {
	var spec strings.Builder
	spec.WriteString(`
openapi: 3.1.0
info: {title: Chain, version: "1"}
paths:
  /first:
    get:
      operationId: getFirst
      responses: {"200": {description: ok, content: {application/json: {schema: {$ref: "#/components/schemas/S0"}}}}}
components:
  schemas:
`)
	for i := range length {
		next := fmt.Sprintf(`{allOf: [{$ref: "#/components/schemas/S%d"}, {description: d}]}`, i+1)
		fmt.Fprintf(&spec, "    S%d: {type: object, properties: {left: %s, right: %[2]s}}\n", i, next)
	}
	fmt.Fprintf(&spec, "    S%d: {type: string, enum: [end]}\n", length)
	return []byte(spec.String())
}

// TestHeavyLegacyNamesAreBounded checks that a spec with a billion copies still generates, with a
// warning, and that a spec for which release 0.6 generated every Go type keeps all its names.
func TestHeavyLegacyNamesAreBounded(t *testing.T) {
	t.Parallel()
	for length, wantsNestedNames := range map[int]bool{3: true, 11: true, 30: false} {
		c := generator.DefaultConfig()
		c.Spec = "chain.yaml"
		c.Models = 2
		a, files, err := generator.Render(chainOfDescribedRefs(length), c)
		if err != nil {
			t.Fatalf("Render with %d schemas: %v", length, err)
		}
		var code strings.Builder
		for _, file := range files {
			code.Write(file.Text)
		}
		if got := strings.Contains(code.String(), "type S0LeftRight = S2\n"); got != wantsNestedNames {
			t.Errorf("Render with %d schemas: nested alias declared = %t, want %t", length, got, wantsNestedNames)
		}
		warnings := strings.Join(a.Warnings, "\n")
		warnsAboutNames := strings.Contains(warnings, "lacks deprecated aliases")
		if warnsAboutNames == wantsNestedNames || strings.Contains(warnings, "raw JSON") {
			t.Errorf("Render with %d schemas: warnings = %q, want none about raw JSON, and one about omitted aliases = %t", length, warnings, !wantsNestedNames)
		}
	}
}
