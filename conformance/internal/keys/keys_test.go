package keys

import (
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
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
	run := func(c rest.Config) [2]runner.Status {
		r := &caseRun{Session: &runner.Session{Client: &rest.Client{Config: c}}}
		return [2]runner.Status{
			runner.NewResult(runner.Must, testAdvertisedLifetime(r)).Status,
			runner.NewResult(runner.Must, testLifetimeForJava(r)).Status,
		}
	}
	for text, want := range map[string][2]runner.Status{
		"PT30M": {runner.Pass, runner.Pass}, "P7D": {runner.Pass, runner.Pass}, "PT168H": {runner.Pass, runner.Pass}, "P1DT12H": {runner.Pass, runner.Pass}, "PT1.5S": {runner.Pass, runner.Pass},
		"P1W": {runner.Pass, runner.Fail}, "P1M": {runner.Pass, runner.Fail}, "P1Y": {runner.Pass, runner.Fail},
		"30m": {runner.Fail, runner.Fail}, "1800": {runner.Fail, runner.Fail}, "PT0S": {runner.Fail, runner.Pass}, "PT": {runner.Fail, runner.Fail}, "P": {runner.Fail, runner.Fail},
	} {
		if got := run(rest.Config{Lifetime: text}); got != want {
			t.Errorf("%s: %v, want %v", text, got, want)
		}
	}
	properties := map[string]any{rest.LifetimeField: "PT30M"}
	for name, c := range map[string]rest.Config{"defaults": {Defaults: properties}, "overrides": {Overrides: properties}} {
		if got := run(c); got != [2]runner.Status{runner.Fail, runner.Skipped} {
			t.Errorf("in %s: %v", name, got)
		}
	}
}

func TestDefinitionsAreComplete(t *testing.T) {
	t.Parallel()
	for _, c := range NewSuite().Cases() {
		if preparations[c.Operation] == nil && c.Operation != runner.ServerWide && c.Operation != "fetchScanTasks" {
			t.Errorf("%s has no preparation", c.Operation)
		}
	}
	ids := map[string]bool{}
	for _, c := range Descriptions() {
		if ids[c.ID] || c.Title == "" || c.Sentence == "" || c.Source == "" || c.Level == "" {
			t.Errorf("case %+v has a duplicate ID or an empty field", c)
		}
		ids[c.ID] = true
	}
}
