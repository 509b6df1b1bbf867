package golden

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

// TestNamesInBodies runs the tests in testdata/names. Package compat also runs them against the
// code that earlier releases generate.
func TestNamesInBodies(t *testing.T) {
	t.Parallel()
	m := newModule(t)
	for _, models := range []int{1, 2} {
		dir := fmt.Sprint("models", models)
		c := specConfig("openapi.yaml")
		c.Router = "http"
		c.Models = models
		c.Raw = []string{"Raw"}
		c.Out = m.path(dir)
		if _, err := generator.Generate(read(t, "testdata/names/openapi.yaml"), c); err != nil {
			t.Fatal(err)
		}
		m.write(t, dir+"/names_test.go", read(t, "testdata/names/names_test.go"))
	}
	m.runGo(t, "test", "-vet=off", "./...")
}

// TestNamesWithoutPrefix runs the tests in testdata/own-paths against the same operations in an
// extension of Iceberg's spec and in another API.
func TestNamesWithoutPrefix(t *testing.T) {
	t.Parallel()
	m := newModule(t)
	spec := read(t, "testdata/own-paths/openapi.yaml")
	c := specConfig("openapi.yaml")
	c.Router = "http"
	c.Only = []string{"getConfig", "compact", "rename", "inspect", "children"}
	m.generate(t, "catalog", spec, c)
	m.generate(t, "other", bytes.ReplaceAll(spec, []byte("/{prefix}/namespaces"), []byte("/{prefix}/orders")), c)
	m.write(t, "names_test.go", read(t, "testdata/own-paths/names_test.go"))
	m.runGo(t, "test", "-vet=off", ".")
}
