package golden

import (
	"bytes"
	"path/filepath"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
)

func specConfig(name string) generator.Config {
	c := generator.DefaultConfig()
	c.Spec = name
	c.ValidateRequests = false // most tests send random values that ignore the spec's limits
	return c
}

// TestHeavyAdditions merges proposed parts of the Iceberg spec into our copy,
// and checks that they need no configuration change.
func TestHeavyAdditions(t *testing.T) {
	t.Parallel()
	c, err := generator.ReadConfig(filepath.Join(projectRoot(t), generator.ConfigFile))
	if err != nil {
		t.Fatal(err)
	}
	spec, _, err := document.Load(c.Spec, read(t, c.Spec))
	if err != nil {
		t.Fatal(err)
	}
	additions, _, err := document.Load("additions.yaml", append([]byte("openapi: 3.1.0\n"), read(t, "testdata/additions.yaml")...))
	if err != nil {
		t.Fatal(err)
	}
	merge(spec.Root, additions.Root)
	m := newModule(t)
	a := m.generate(t, "additions", spec.Root.JSON(), c)
	for _, id := range []string{"createFunction", "dropFunction"} {
		if op, _ := a.Plan.Find(id); !op.Idempotent {
			t.Errorf("%s: Idempotent = false, want true", id)
		}
	}
	packages := map[string][]subject{"additions": subjects(t, a, m.path("additions"))}
	for _, name := range []string{"CreateFunctionRequest", "Labels", "ReadRestrictions"} {
		if !slices.ContainsFunc(packages["additions"], func(s subject) bool { return s.name == name }) {
			t.Errorf("%s has no Go type", name)
		}
	}
	checkSubjects(t, buildHarness(t, m, packages), "additions", a, packages["additions"])
}

// merge copies the fields of from into into. Where both have a field, it merges objects recursively
// and overwrites anything else.
func merge(into, from *document.Node) {
	for name, value := range from.Members() {
		if existing := into.Get(name); existing != nil && existing.Kind == document.Object {
			merge(existing, value)
		} else {
			into.Set(name, value)
		}
	}
}

// firstDifference returns the first line at which two texts differ, side by side.
func firstDifference(a, b []byte) string {
	left, right := bytes.Split(a, []byte("\n")), bytes.Split(b, []byte("\n"))
	for i := range min(len(left), len(right)) {
		if !bytes.Equal(left[i], right[i]) {
			return string(left[i]) + "  |  " + string(right[i])
		}
	}
	return "one is longer"
}
