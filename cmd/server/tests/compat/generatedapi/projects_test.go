//go:build compat

package generatedapi

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

// project is a spec with its settings.
type project struct {
	name  string
	dir   string // gen runs here, and reads onceberg.yaml if there is one
	flags []string
}

// projectOf returns a project for a spec file.
func projectOf(name, spec string) project {
	return project{name, filepath.Dir(spec), []string{"--spec", filepath.Base(spec)}}
}

// ownProjects returns the golden cases, the golden tests' other specs, the examples, and the
// Iceberg spec for each router.
func ownProjects(t *testing.T) (projects []project) {
	for _, spec := range glob(t, "tests/golden/cases/*/openapi.*") {
		projects = append(projects, projectOf("cases/"+filepath.Base(filepath.Dir(spec)), spec))
	}
	for _, spec := range glob(t, "tests/golden/testdata/*/openapi.yaml") {
		projects = append(projects, projectOf("testdata/"+filepath.Base(filepath.Dir(spec)), spec))
	}
	projects = append(projects, projectOf("testdata/constructs", filepath.Join(root, "tests/golden/testdata/constructs.yaml")))
	for _, config := range glob(t, "examples/*/onceberg.yaml") {
		dir := filepath.Dir(config)
		projects = append(projects, project{name: "examples/" + filepath.Base(dir), dir: dir})
	}
	for _, router := range []string{"echo", "echo5", "http", "none"} {
		iceberg := projectOf("iceberg/"+router, filepath.Join(root, "spec/rest-catalog-open-api.yaml"))
		iceberg.flags = append(iceberg.flags, "--router", router)
		projects = append(projects, iceberg)
	}
	return append(projects, project{name: "iceberg/generated", dir: root})
}

// publicProjects returns the specs of the corpus. It skips the test if ONCEBERG_SPEC_DIR is not set.
func publicProjects(t *testing.T) (projects []project) {
	if os.Getenv("ONCEBERG_SPEC_DIR") == "" {
		t.Skip("set ONCEBERG_SPEC_DIR to the folder with the public specs; see spec/README.md")
	}
	for _, name := range upstream.Find(t, ".") {
		projects = append(projects, projectOf(name, upstream.Path(t, name)))
	}
	return projects
}

// glob returns the files in this checkout that match pattern, and fails the test if there are none.
func glob(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, pattern))
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return files
}
