package spec_test

import (
	"maps"
	"regexp"
	"slices"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/spec"
)

// openAPI has the parts of a spec that these tests use.
type openAPI struct {
	Paths      map[string]map[string]yaml.Node
	Components struct{ Schemas map[string]yaml.Node }
}

// operations returns the operationIds.
func (d openAPI) operations(t *testing.T) map[string]bool {
	t.Helper()
	found := map[string]bool{}
	for _, item := range d.Paths {
		for method, node := range item {
			if method == "parameters" {
				continue
			}
			var op struct {
				OperationID string `yaml:"operationId"`
			}
			if err := node.Decode(&op); err != nil {
				t.Fatal(err)
			}
			found[op.OperationID] = true
		}
	}
	return found
}

type summaries struct{ Operations, Parameters, Schemas map[string]string }

func decode[T any](t *testing.T, source []byte) T {
	t.Helper()
	var value T
	if err := yaml.Unmarshal(source, &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func TestSummariesBelongToTheSpec(t *testing.T) {
	t.Parallel()
	ours, document := decode[summaries](t, spec.Summaries()), decode[openAPI](t, spec.Document())
	operations := document.operations(t)
	for id := range ours.Operations {
		if !operations[id] {
			t.Errorf("operation %s has a summary but does not exist", id)
		}
	}
	for name := range ours.Schemas {
		if _, exists := document.Components.Schemas[name]; !exists {
			t.Errorf("schema %s has a summary but does not exist", name)
		}
	}
	if len(ours.Schemas) < 40 {
		t.Errorf("%d schemas have a summary, want at least 40", len(ours.Schemas))
	}
}

var summaryForm = regexp.MustCompile(`^[a-z]+s [^\n]{5,108}[^ .\n]\.$`)

func TestSummariesCompleteASentence(t *testing.T) {
	t.Parallel()
	ours := decode[summaries](t, spec.Summaries())
	for _, group := range []map[string]string{ours.Operations, ours.Parameters, ours.Schemas} {
		seen := map[string]string{}
		for _, name := range slices.Sorted(maps.Keys(group)) {
			text := group[name]
			if !summaryForm.MatchString(text) {
				t.Errorf("%s: %q must be one short line that begins with a verb in the third person and ends with a period", name, text)
			}
			if other := seen[text]; other != "" {
				t.Errorf("%s and %s have the same summary", other, name)
			}
			seen[text] = name
		}
	}
}

func TestEveryOperationHasASummary(t *testing.T) {
	t.Parallel()
	checkSummaries(t, spec.Document())
}

// checkSummaries fails the test if an operation of a spec has no summary.
func checkSummaries(t *testing.T, source []byte) {
	t.Helper()
	ours := decode[summaries](t, spec.Summaries())
	for id := range decode[openAPI](t, source).operations(t) {
		if ours.Operations[id] == "" {
			t.Errorf("operation %s has no summary", id)
		}
	}
}
