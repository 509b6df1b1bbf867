package starter

import (
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write the files of examples/catalog that have a template")

// TestExampleIsCurrent checks that examples/catalog is the output of the templates.
func TestExampleIsCurrent(t *testing.T) {
	example := values{
		ImportPath: onceberg + "/examples/catalog", GeneratedPath: onceberg + "/examples/catalog/catalog",
		Package: "catalog", Spec: "../../spec/" + specFile, Summaries: "../../spec/summaries.yaml",
		Router: "http", // "make demo" compiles faster without Echo
	}
	for _, template := range templates.Templates() {
		name := strings.TrimSuffix(template.Name(), ".tmpl")
		if name == "instructions.txt" {
			continue
		}
		want, err := render(name, example)
		if err == nil && *update {
			err = os.WriteFile("../../examples/catalog/"+name, want, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile("../../examples/catalog/" + name)
		if diff := cmp.Diff(string(want), string(got)); err != nil || diff != "" {
			t.Errorf("%s differs from its template (%v). Change the template, and run: go test ./internal/starter -update\n%s", name, err, diff)
		}
	}
}
