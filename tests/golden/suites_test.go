package golden

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

// TestSuites runs the handwritten tests in testdata against code that validates requests.
func TestSuites(t *testing.T) {
	t.Parallel()
	s := newSuites(t, true)
	c := generator.DefaultConfig()
	c.Spec, c.Router = "openapi.yaml", "http"
	s.add(t, "defaults", read(t, "testdata/defaults/openapi.yaml"), c, "defaults/defaults_test.go", "values/post_test.go")
	s.add(t, "constraints", read(t, "testdata/constraints/openapi.yaml"), c, "constraints/constraints_test.go", "values/post_test.go")
	s.add(t, "swagger", read(t, "testdata/swagger/openapi.yaml"), c, "swagger/swagger_test.go", "values/post_test.go")
	s.run(t)
}

// TestHeavySuites does the same without validation.
func TestHeavySuites(t *testing.T) {
	t.Parallel()
	s := newSuites(t, false)
	s.addOwnPaths(t)
	s.run(t)
}

// suites is a module whose packages export their test functions. That lets them share one test
// binary, where linking one for each would cost more than everything else they do.
type suites struct {
	*module
	tests map[string][]string // function names by directory
}

// newSuites generates the suites that apply with and without validation.
func newSuites(t *testing.T, validate bool) *suites {
	t.Helper()
	s := &suites{module: newModule(t), tests: map[string][]string{}}
	c := specConfig("openapi.yaml")
	c.Router = "http"
	s.addNames(t, c)
	s.addModels(t, c)
	s.addWire(t, c)
	c.ValidateRequests = validate
	s.addValues(t, c)
	s.addParents(t, c)
	return s
}

// addNames adds the tests of names in bodies.
func (s *suites) addNames(t *testing.T, c generator.Config) {
	t.Helper()
	c.Raw = []string{"Raw"}
	s.add(t, "names", read(t, "testdata/names/openapi.yaml"), c, "names/names_test.go")
}

// addModels adds the tests of the models' methods.
func (s *suites) addModels(t *testing.T, c generator.Config) {
	t.Helper()
	s.add(t, "models", read(t, "testdata/models/openapi.yaml"), c, "models/models_test.go", "models/lossless_test.go")
}

// addWire adds the tests that the handlers send and accept what their spec declares.
func (s *suites) addWire(t *testing.T, c generator.Config) {
	t.Helper()
	c.ValidateRequests = true
	s.add(t, "wire", read(t, "testdata/wire/openapi.yaml"), c, "wire/wire_test.go")
}

// addValues adds each file in testdata/values, which tests the code for the golden case of the same
// name with every x-go-name applied.
func (s *suites) addValues(t *testing.T, c generator.Config) {
	t.Helper()
	c.GoNames = true
	for _, name := range []string{
		"ranked-variants", "literal-discriminators", "json-spellings", "finite-numbers", "ignored-go-names",
		"partial-mappings", "union-fields", "scalar-variants", "closed-variants",
	} {
		spec := append(read(t, "cases/"+name+"/openapi.yaml"), "x-onceberg-go-names: true\n"...)
		s.add(t, name, spec, c, "values/post_test.go", "values/json_test.go", "values/"+name+"_test.go")
	}
}

// addParents adds the tests of unions that list a subtype and its parent.
func (s *suites) addParents(t *testing.T, c generator.Config) {
	t.Helper()
	spec := read(t, "testdata/parents/openapi.yaml")
	s.add(t, "parents", spec, c, "values/post_test.go", "values/json_test.go", "parents/parents_test.go")
}

// addOwnPaths adds the tests that compare the same operations in an extension of Iceberg's spec and
// in a non-Iceberg API.
func (s *suites) addOwnPaths(t *testing.T) {
	t.Helper()
	spec := read(t, "testdata/own-paths/openapi.yaml")
	c := specConfig("openapi.yaml")
	c.Router = "http"
	c.Only = []string{"getConfig", "compact", "rename", "inspect", "children"}
	s.generate(t, "catalog", spec, c)
	s.generate(t, "other", bytes.ReplaceAll(spec, []byte("/{prefix}/namespaces"), []byte("/{prefix}/orders")), c)
	s.copyTests(t, "own-paths", "own-paths/names_test.go")
}

// add generates a package from spec, and copies test files from testdata into it.
func (s *suites) add(t *testing.T, name string, spec []byte, c generator.Config, files ...string) {
	t.Helper()
	c.Out = s.path(name)
	if _, err := generate(spec, c); err != nil {
		t.Fatal(err)
	}
	s.copyTests(t, name, files...)
}

var testFunction = regexp.MustCompile(`(?m)^func (Test\w*)\(`)

// copyTests copies test files from testdata into dir as ordinary source files, so that another
// package can call their functions.
func (s *suites) copyTests(t *testing.T, dir string, files ...string) {
	t.Helper()
	for _, file := range files {
		source := read(t, "testdata/"+file)
		s.write(t, dir+"/suite_"+strings.Replace(filepath.Base(file), "_test.go", ".go", 1), source)
		for _, match := range testFunction.FindAllSubmatch(source, -1) {
			s.tests[dir] = append(s.tests[dir], string(match[1]))
		}
	}
	if len(s.tests[dir]) == 0 {
		t.Fatalf("no test functions in %q", files)
	}
}

// run runs every test function as a subtest of one test.
func (s *suites) run(t *testing.T) {
	t.Helper()
	var imports, calls strings.Builder
	for i, dir := range sortedKeys(s.tests) {
		fmt.Fprintf(&imports, "import suite%d %q\n", i, moduleName+"/"+dir)
		for _, name := range s.tests[dir] {
			fmt.Fprintf(&calls, "\tt.Run(%q, suite%d.%s)\n", dir+"/"+name, i, name)
		}
	}
	const file = "package suites\n\nimport \"testing\"\n%s\nfunc Test(t *testing.T) {\n%s}\n"
	s.write(t, "suites_test.go", fmt.Appendf(nil, file, &imports, &calls))
	s.runGo(t, "test", "-vet=off", ".")
}
