package faulty

import (
	"bytes"
	"strings"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
)

// replayKeys adds basic key support to a catalog. onRetry can override the response to a retry.
func replayKeys(onRetry behaviour) behaviour {
	var mu sync.Mutex
	stored := map[string]response{}
	return func(c *call) *response {
		key := c.Header.Get("Idempotency-Key")
		if key == "" {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		first, isRetry := stored[key]
		if !isRetry {
			first = *c.forward()
			stored[key] = first
		} else if a := onRetry(c); a != nil {
			return a
		}
		first.header = first.header.Clone()
		return &first
	}
}

// The line of a known race excuses that race, but no other failure of the case.
func TestKnownRaceDoesNotHideDeterministicFailure(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "runs hundreds of conformance cases")
	catalog := newFullCatalog(t)
	race := when(isInRace, respond(409))
	for name, test := range map[string]struct {
		only    string
		onRetry behaviour
	}{
		"a retry of the same form": {"updateTable/forms", firstOf(race, containing("assert-create", respond(409)))},
		"another status in a form": {"updateTable/forms", firstOf(containing("assert-create", when(isInRace, respond(400))), race)},
		"another status":           {"updateTable/concurrent", when(isInRace, respond(400))},
	} {
		t.Run(name, func(t *testing.T) {
			run := func(onRetry behaviour, file string) *conformance.Report {
				baseline, err := conformance.ReadBaseline(strings.NewReader(file))
				if err != nil {
					t.Fatal(err)
				}
				target := conformance.Target{URL: startCatalog(t, catalog, replayKeys(onRetry)), Token: Token}
				options := conformance.Options{All: true, Only: []string{test.only}, Duplicates: 2, Baseline: baseline, Keep: true}
				report, err := conformance.Run(t.Context(), target, options)
				if err != nil {
					t.Fatal(err)
				}
				return report
			}
			var file bytes.Buffer
			writeBaseline(&file, run(race, ""))
			if r := run(race, file.String()).Results[0]; !r.Known {
				t.Errorf("the race is not known: %s: %s %q", r.Status, r.Finding, r.Symptoms)
			}
			if r := run(test.onRetry, file.String()).Results[0]; !r.FailsRun() {
				t.Errorf("%s excuses %q", &file, r.Symptoms)
			}
		})
	}
}

// writeBaseline writes a baseline file with the results of a run.
func writeBaseline(file *bytes.Buffer, report *conformance.Report) error {
	baseline := conformance.Baseline{}
	baseline.Update(report)
	return baseline.Write(file)
}
