package main

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

func TestLegacyRaceWarning(t *testing.T) {
	t.Parallel()
	const way = "failure:should,lost-data,409"
	for details, wantsWarning := range map[string]bool{"should lost-data": true, "should lost-data " + way: false, "": false} {
		baseline, err := conformance.ReadBaseline(strings.NewReader("fail updateTable/concurrent " + details))
		if err != nil {
			t.Fatal(err)
		}
		report := &conformance.Report{Results: []conformance.Result{{
			Operation: "updateTable", Case: "concurrent", Status: conformance.Fail,
			Level: conformance.Should, Harm: conformance.LostData, Symptoms: []string{way},
		}}}
		baseline.Apply(report)
		var out strings.Builder
		warnAboutLegacyRaces(baseline, report, &out)
		if strings.Contains(out.String(), "updateTable/concurrent") != wantsWarning {
			t.Errorf("%q: the warning is %q", details, &out)
		}
	}
}
