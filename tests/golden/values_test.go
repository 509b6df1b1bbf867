package golden

import (
	"fmt"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

// TestValues runs each file in testdata/values against the code for the golden case with its name. Each x-go-name applies.
func TestValues(t *testing.T) {
	t.Parallel()
	m := newModule(t)
	for _, name := range []string{
		"ranked-variants", "literal-discriminators", "json-spellings", "finite-numbers", "ignored-go-names",
		"partial-mappings", "union-fields", "scalar-variants", "closed-variants",
	} {
		for _, models := range []int{1, 2} {
			dir := fmt.Sprint(name, models)
			c := specConfig("openapi.yaml")
			c.Router = "http"
			c.Models = models
			c.ValidateRequests = models == 2
			c.Out = m.path(dir)
			c.GoNames = true
			spec := append(read(t, "cases/"+name+"/openapi.yaml"), "x-onceberg-go-names: true\n"...)
			if _, err := generator.Generate(spec, c); err != nil {
				t.Fatal(err)
			}
			for _, file := range []string{"post_test.go", "json_test.go", name + "_test.go"} {
				m.write(t, dir+"/"+file, read(t, "testdata/values/"+file))
			}
		}
	}
	m.runGo(t, "test", "-vet=off", "./...")
}
