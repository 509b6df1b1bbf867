package generator

import (
	"regexp"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"
)

// oapi-codegen names the schema that it failed on only in its error text. The test isn't parallel,
// because oapi-codegen keeps global state.
func TestOapiCodegenErrorsNameTheSchema(t *testing.T) {
	for schemas, pattern := range map[string]*regexp.Regexp{
		`{"Pet": {"type": "string"}, "pet": {"type": "integer"}}`: duplicateType,
		`{"Pet": {"type": "animal"}}`:                             failedSchema,
	} {
		spec, err := openapi3.NewLoader().LoadFromData([]byte(`{"openapi": "3.0.3", "paths": {}, "components": {"schemas": ` + schemas + `}}`))
		if err != nil {
			t.Fatal(err)
		}
		_, err = codegen.Generate(spec, codegen.Configuration{
			PackageName:   "models",
			Generate:      codegen.GenerateOptions{Models: true},
			OutputOptions: codegen.OutputOptions{SkipPrune: true},
		})
		if err == nil {
			t.Fatalf("oapi-codegen accepted %s, want an error", schemas)
		}
		if match := pattern.FindStringSubmatch(err.Error()); match == nil || match[1] != "Pet" {
			t.Errorf("pattern %s did not capture Pet in the error %q", pattern, err)
		}
	}
}
