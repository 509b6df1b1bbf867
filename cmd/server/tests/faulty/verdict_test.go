package faulty

import (
	"bytes"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
)

// editSnapshots sets a field on every snapshot in the responses, or removes it if value is nil.
func editSnapshots(member string, value any) behaviour {
	return editMetadata(func(m members) {
		for _, snapshot := range list(m["snapshots"]) {
			if object(snapshot)[member] = value; value == nil {
				delete(object(snapshot), member)
			}
		}
	})
}

// A known fault in one member of a list's elements does not accept a list that has lost elements.
func TestBaselineDoesNotHideBroaderFault(t *testing.T) {
	t.Parallel()
	baseline, err := conformance.ReadBaseline(strings.NewReader("fail createTable/schema must lost-data at/current-schema/fields/*/doc"))
	if err != nil {
		t.Fatal(err)
	}
	for symptom, isKnown := range map[string]bool{"at/current-schema/fields/*/doc": true, "at/current-schema/fields": false} {
		report := &conformance.Report{Results: []conformance.Result{{
			Operation: "createTable", Case: "schema", Status: conformance.Fail, Level: "must", Harm: "lost-data",
			Symptoms: []string{symptom}, Finding: "the value differs",
		}}}
		if baseline.Apply(report); report.Results[0].Known != isKnown {
			t.Errorf("%s: got %+v, want known: %t", symptom, report.Results[0], isKnown)
		}
	}
}

// The cases that need a tag are not checked if the server loses tags. They are no further findings.
func TestBlockedCasesAreNotFindings(t *testing.T) {
	t.Parallel()
	catalog := newFullCatalog(t)
	options := conformance.Options{Only: strings.Fields("*/remove-snapshot-ref */values-tag */sample-tag */values-assert-ref-snapshot-id"), Keep: true}
	baseline := conformance.Baseline{}
	baseline.Update(runCatalog(t, startCatalog(t, catalog, firstOf()), options))
	options.Baseline = baseline
	report := runCatalog(t, startCatalog(t, catalog, containing(`"tag"`, ignore("set-snapshot-ref"))), options)
	if got := strings.Join(failures(report), " "); got != "updateTable/sample-tag" || len(report.Unchecked) != 3 {
		t.Errorf("%q fail, %q are not checked", got, report.Unchecked)
	}
}

// A baseline accepts its own run, but neither a worse failure nor a lost feature.
func TestBaselineDoesNotHideRegressions(t *testing.T) {
	t.Parallel()
	catalog := newFullCatalog(t)
	for name, test := range map[string]struct {
		only          string
		before, after behaviour
		exitCode      int
	}{
		"ignored requirement":          {"updateTable/assert-current-schema-id-*", insteadOf(409, respond(409)), ignore("assert-current-schema-id"), 1},
		"milder failure":               {"updateTable/assert-current-schema-id-*", ignore("assert-current-schema-id"), insteadOf(409, respond(409)), 1},
		"another status":               {"createTable/exists", insteadOf(409, respond(400)), insteadOf(409, respond(500)), 1},
		"another member":               {"getConfig/schema", rewriteResponse(`"defaults"`, `"a"`), rewriteResponse(`"(defaults|overrides)"`, `"a"`), 1},
		"refused tags":                 {"updateTable/set-snapshot-ref-*", firstOf(), containing(`"tag"`, respond(400)), 1},
		"failing tags":                 {"updateTable/set-snapshot-ref-*", firstOf(), containing(`"tag"`, respond(500)), 1},
		"lost operation":               {"*Exists/exists", firstOf(), rewriteResponse(`"HEAD [^"]*view\}",`, ""), 1},
		"refused step":                 {"server/sequence-snapshots", firstOf(), containing(`"tag"`, respond(400)), 1},
		"refused type":                 {"createTable/v3-all-types", firstOf(), containing(`"geometry`, respond(400)), 1},
		"skipped failure":              {"updateTable/set-snapshot-ref-tag", containing(`"tag"`, ignore("set-snapshot-ref")), containing(`"tag"`, respond(400)), 1},
		"another member of a snapshot": {"updateTable/upgrade-1-to-2", editSnapshots("timestamp-ms", 1), editSnapshots("manifest-list", "gone"), 1},
		"damage after a lost detail": {
			"updateTable/upgrade-1-to-2", editSnapshots("schema-id", nil),
			firstOf(containing("upgrade-format", editSnapshots("manifest-list", "gone")), editSnapshots("schema-id", nil)), 1,
		},
		"throttled": {"createTable/exists", insteadOf(409, respond(400)), insteadOf(409, respond(503)), 2},
	} {
		options := conformance.Options{Only: []string{test.only}}
		var file bytes.Buffer
		err := writeBaseline(&file, runCatalog(t, startCatalog(t, catalog, test.before), options))
		if err == nil {
			options.Baseline, err = conformance.ReadBaseline(&file)
		}
		if err != nil {
			t.Fatal(err)
		}
		same, changed := runCatalog(t, startCatalog(t, catalog, test.before), options), runCatalog(t, startCatalog(t, catalog, test.after), options)
		if same.ExitCode() != 0 || changed.ExitCode() != test.exitCode {
			t.Errorf("%s: exit codes %d and %d, want 0 and %d; baseline %v", name, same.ExitCode(), changed.ExitCode(), test.exitCode, options.Baseline)
		}
	}
}

// A damaged replay fails its case, but loses no data.
func TestDamagedReplayLosesNoData(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "builds several large tables")
	for _, test := range []struct {
		id     string
		replay func(*response)
	}{
		{"concurrent", func(a *response) { *a = *stateUnknown }},
		{"large-table", func(a *response) { a.body = a.body[:min(len(a.body), 65535)] }}, // with the original Content-Length
		{"large-table", func(a *response) { a.setBody(nil) }},
		{"concurrent", func(a *response) { a.setBody(nil) }},
	} {
		report := runSuite(t, &Fault{install: changeReplay(test.replay), retryTimeout: shortRetryTimeout}, "updateTable/"+test.id)
		if r := report.Results[0]; r.Status != conformance.Fail || r.Harm == conformance.LostData {
			t.Errorf("%s is %s with harm %q, want a failure that loses no data: %s", test.id, r.Status, r.Harm, r.Finding)
		}
	}
}

// A request that the server turns away makes a case neither pass nor fail.
func TestNoVerdictWithoutFinalResponse(t *testing.T) {
	t.Parallel()
	catalog := newFullCatalog(t)
	options := conformance.Options{
		Only:   []string{"updateTable/invalid-type", "updateTable/set-properties", "updateTable/unknown-update", "updateTable/race-schemas"},
		Strict: true, RetryTimeout: time.Millisecond,
	}
	for _, status := range []int{401, 403, 429, 503, 504} {
		for _, r := range runCatalog(t, startCatalog(t, catalog, on("updateTable", respond(status))), options).Results {
			if r.Status == conformance.Pass || r.Status == conformance.Fail {
				t.Errorf("with status %d, %s is %s, want no verdict: %s", status, r.Case, r.Status, r.Finding)
			}
		}
	}
}

// The server throttles the later requests with a key, without Retry-After.
func TestThrottledRetries(t *testing.T) {
	t.Parallel()
	guard := newGuard(newCatalog(t, t.TempDir()))
	for _, status := range []int{429, 503} {
		for want, limit := range map[conformance.Status]struct {
			lastThrottled int64
			retryTimeout  time.Duration
		}{conformance.Pass: {2, time.Minute}, conformance.Inconclusive: {math.MaxInt64, time.Millisecond}} {
			var counts sync.Map
			server := startCatalog(t, guard, when(func(c *call) bool {
				key := c.Header.Get("Idempotency-Key")
				count, _ := counts.LoadOrStore(key, new(atomic.Int64))
				n := count.(*atomic.Int64).Add(1)
				return key != "" && n >= 2 && n <= limit.lastThrottled
			}, respond(status)))
			report, err := conformance.Run(t.Context(), conformance.Target{URL: server, Token: Token}, conformance.Options{
				Only: []string{"updateTable/replay", "updateTable/other-body", "updateTable/concurrent"}, RetryTimeout: limit.retryTimeout,
			})
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range report.Results {
				if r.Status != want {
					t.Errorf("%d: %s: %s, want %s: %s", status, r.Case, r.Status, want, r.Finding)
				}
			}
		}
	}
}

func TestStrictModeAndFindingOrder(t *testing.T) {
	t.Parallel()
	server := startCatalog(t, newFullCatalog(t), firstOf(
		on("getConfig", rewriteResponse(`"endpoints":\[`, `"endpoints":["DELETE /v2/tables",`)), refuseRepeats(), on("createNamespace", insteadOf(409, respond(409)))))
	for strict, want := range map[bool]int{false: conformance.ExitPass, true: conformance.ExitFail} {
		report := runCatalog(t, server, conformance.Options{Only: []string{"createNamespace/exists", "updateTable/repeat-append"}, Strict: strict})
		var text strings.Builder
		order := regexp.MustCompile(`(?s)yaml#L\d+.*lost data.*curl .*wrong detail.*curl .*not tested.*DELETE /v2/tables.*nodes\sand\srestarts\snot\stested`)
		if err := report.WriteText(&text); err != nil || report.ExitCode() != want || !order.MatchString(text.String()) {
			t.Errorf("strict %t: %v, exit code %d: %s", strict, err, report.ExitCode(), &text)
		}
	}
}

// A mild failure of one form must not hide that the next form is applied twice.
func TestFormsReportTheWorstHarm(t *testing.T) {
	t.Parallel()
	server := startCatalog(t, newGuard(newCatalog(t, t.TempDir())), on("dropTable", func(c *call) *response {
		if c.Header.Get("Idempotency-Key") == "" {
			return nil
		}
		if hasNoQuery(c) {
			c.Header.Del("Idempotency-Key")
			c.forward()
			return &response{status: http.StatusNoContent, header: http.Header{}}
		}
		if c.URL.Query().Get("purgeRequested") == "true" {
			return respond(400)(c)
		}
		return nil
	}))
	report, err := conformance.Run(t.Context(), conformance.Target{URL: server, Token: Token}, conformance.Options{Only: []string{"dropTable/forms"}})
	if err != nil {
		t.Fatal(err)
	}
	r := report.Results[0]
	want := []string{"complete", "failure:no-query/undone,must,lost-data", "failure:purge/replay,must,refused-request,400", "no-query", "purge"}
	if r.Harm != conformance.LostData || !slices.Equal(r.Symptoms, want) {
		t.Errorf("forms has harm %s and symptoms %q, want lost-data and a symptom for each form: %s", r.Harm, r.Symptoms, r.Finding)
	}
}
