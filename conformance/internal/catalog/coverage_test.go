package catalog_test

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/conformance/internal/catalog"
	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/spec"
)

// document holds the parts of the spec that cases must cover or may cite as their source.
type document struct {
	Paths      map[string]map[string]yaml.Node
	Components struct {
		Parameters map[string]any
		Schemas    map[string]struct {
			Discriminator struct{ Mapping map[string]string }
			Properties    map[string]struct{ Const string }
		}
	}
}

// readSpec returns the names of the spec's operations, updates and requirements, and every source
// that a case may cite.
func readSpec(t *testing.T) (subjects, sources map[string]bool) {
	t.Helper()
	var d document
	if err := yaml.Unmarshal(spec.Document(), &d); err != nil {
		t.Fatal(err)
	}
	subjects, sources = map[string]bool{}, map[string]bool{}
	for _, item := range d.Paths {
		delete(item, "parameters")
		for _, node := range item {
			var op struct {
				ID        string `yaml:"operationId"`
				Responses map[string]any
			}
			if err := node.Decode(&op); err != nil {
				t.Fatal(err)
			}
			subjects[op.ID], sources["operation "+op.ID] = true, true
			for status := range op.Responses {
				sources["operation "+op.ID+", response "+status] = true
			}
		}
	}
	for name := range d.Components.Parameters {
		sources["parameter "+name] = true
	}
	for name, s := range d.Components.Schemas {
		sources["schema "+name] = true
		if name == "BaseUpdate" || strings.HasSuffix(name, "Requirement") {
			for value := range s.Discriminator.Mapping {
				subjects[value] = true
			}
		}
		// A new type can be missing in the mapping. Read restrictions have actions too.
		if action := s.Properties["action"].Const; action != "" && strings.HasSuffix(name, "Update") {
			subjects[action] = true
		}
		if value := s.Properties["type"].Const; strings.HasPrefix(value, "assert-") {
			subjects[value] = true
		}
	}
	return subjects, sources
}

// Each operation, update and requirement of the spec has either a case or a reason.
func TestCoverage(t *testing.T) {
	t.Parallel()
	subjects, _ := readSpec(t)
	tested := map[string]bool{}
	for _, d := range catalog.Cases() {
		if d.ID != catalog.SchemaCase && !d.Server {
			tested[d.Operation], tested[cmp.Or(d.Covers, d.Operation)] = true, true
		}
	}
	for name := range subjects {
		if tested[name] == (catalog.Untested[name] != "") {
			t.Errorf("%s needs either a case or a reason in Untested", name)
		}
	}
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(tested)), maps.Keys(catalog.Untested)) {
		if !subjects[name] {
			t.Errorf("the spec has no %s", name)
		}
	}
}

// Each source exists in the spec, and each documented failure has a case.
func TestSources(t *testing.T) {
	t.Parallel()
	_, sources := readSpec(t)
	used := map[string]bool{}
	for _, d := range catalog.Cases() {
		part, inSpec := strings.CutPrefix(d.Source, "rest-catalog-open-api.yaml, ")
		if used[part] = true; inSpec && !sources[part] || d.Title == "" {
			t.Errorf("no title, or an unknown source: %+v", d)
		}
	}
	used["operation replaceView, response 409"] = used["schema AssertViewUUID"]
	failure := regexp.MustCompile(`response (404|409|422)$`)
	for source := range sources {
		if failure.MatchString(source) && !used[source] {
			t.Errorf("%s has no case", source)
		}
	}
}

// A name in a baseline belongs to one case of one suite.
func TestNamesAreUnique(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, c := range slices.Concat(catalog.Cases(), keys.NewSuite().Cases()) {
		if seen[c.Name()] {
			t.Errorf("duplicate case %s", c.Name())
		}
		seen[c.Name()] = true
	}
}
