package conformance

import (
	"strings"
	"testing"

	"github.com/google/uuid"
)

func TestMalformedKeys(t *testing.T) {
	t.Parallel()
	for _, m := range malformedKeys {
		key := m.change(newKey())
		id, err := uuid.Parse(key)
		canonical := err == nil && id.String() == strings.ToLower(key)
		if canonical && id.Version() == 7 && id.Variant() == uuid.RFC4122 {
			t.Errorf("%s: %s is a valid key", m.name, key)
		}
	}
}

func TestLifetimeFormats(t *testing.T) {
	t.Parallel()
	run := func(c config) [2]Status {
		r := &caseRun{server: &server{config: c}}
		return [2]Status{
			newResult(operationCase{definition: &definition{}}, testAdvertisedLifetime(r)).Status,
			newResult(operationCase{definition: &definition{}}, testLifetimeForJava(r)).Status,
		}
	}
	for text, want := range map[string][2]Status{
		"PT30M": {Pass, Pass}, "P7D": {Pass, Pass}, "PT168H": {Pass, Pass}, "P1DT12H": {Pass, Pass}, "PT1.5S": {Pass, Pass},
		"P1W": {Pass, Fail}, "P1M": {Pass, Fail}, "P1Y": {Pass, Fail},
		"30m": {Fail, Fail}, "1800": {Fail, Fail}, "PT0S": {Fail, Pass}, "PT": {Fail, Fail}, "P": {Fail, Fail},
	} {
		if got := run(config{Lifetime: text}); got != want {
			t.Errorf("%s: %v, want %v", text, got, want)
		}
	}
	properties := map[string]any{lifetimeField: "PT30M"}
	for name, c := range map[string]config{"defaults": {Defaults: properties}, "overrides": {Overrides: properties}} {
		if got := run(c); got != [2]Status{Fail, Skipped} {
			t.Errorf("in %s: %v", name, got)
		}
	}
}

func TestDefinitionsAreComplete(t *testing.T) {
	t.Parallel()
	for _, c := range allOperationCases() {
		if preparations[c.operation] == nil && c.operation != ServerWide && c.operation != "fetchScanTasks" {
			t.Errorf("%s has no preparation", c.operation)
		}
	}
	ids := map[string]bool{}
	for _, c := range Cases() {
		if ids[c.ID] || c.Title == "" || c.Sentence == "" || c.Source == "" || c.Level == "" {
			t.Errorf("%+v", c)
		}
		ids[c.ID] = true
	}
}
