package faulty

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
)

// A server may delete each record at the end of the advertised lifetime, so the pause must end earlier.
func TestPauseEndsWithinLifetime(t *testing.T) {
	t.Parallel()
	for lifetime, pause := range map[time.Duration]time.Duration{
		10 * time.Second: 5 * time.Second,
		time.Minute:      conformance.DefaultPause,
		time.Hour:        conformance.DefaultPause,
	} {
		t.Run(lifetime.String(), func(t *testing.T) {
			t.Parallel()
			// There are more cases than workers, so the run would take longer if a pause kept its worker.
			report := runOnFakeClock(t, Fault{Operations: []string{"*Table/late-retry"}, install: func(g *guard) http.Handler {
				g.lifetime = lifetime
				return changeConfig(func(config map[string]any) { config[lifetimeField] = fmt.Sprintf("PT%.0fS", lifetime.Seconds()) })(g)
			}})
			if report.Summary().Pass != len(report.Results) || report.Duration != pause {
				t.Errorf("%+v in %v; want only passes in %v", report.Summary(), report.Duration, pause)
			}
		})
	}
}

// An issuer may return the same token again, or revoke the older token. Neither is a fault of keys.
func TestSingleTokenIssuers(t *testing.T) {
	t.Parallel()
	for name, step := range map[string]int{"repeats": 0, "revokes": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			serial := 0
			issuer := addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				switch {
				case r.URL.Path == tokenPath:
					serial += step
					fmt.Fprintf(w, `{"access_token":"%s.%d"}`, Token, serial)
				case strings.HasSuffix(r.Header.Get("Authorization"), fmt.Sprint(".", serial)), principalOf(r) == "bob":
					g.ServeHTTP(w, r)
				default:
					unauthorized(r).send(w)
				}
			})
			r := runSuite(t, &Fault{install: issuer}, "dropTable/new-token").Results[0]
			if r.Status != conformance.Skipped || !strings.Contains(r.Finding, "one token at a time") {
				t.Errorf("new-token is %s, want it skipped because only one token is valid: %s", r.Status, r.Finding)
			}
		})
	}
}

// A server that refuses an event has no fault of keys.
func TestRejectedEvents(t *testing.T) {
	t.Parallel()
	refuse := addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
		q := readRequest(r)
		if renamedTable(q) != "" || purgedTable(q) != "" {
			errorResponse(http.StatusForbidden, "ForbiddenException", "Not allowed").send(w)
			return
		}
		g.ServeHTTP(w, r)
	})
	report := runSuite(t, &Fault{install: refuse}, "updateTable/renamed", "updateTable/dropped")
	for id, want := range map[string]conformance.Status{"renamed": conformance.Skipped, "dropped": conformance.Pass} {
		if r := report.Result("updateTable", id); r.Status != want {
			t.Errorf("%s has the unexpected status %s: %s", id, r.Status, r.Finding)
		}
	}
}

// The commands of a finding repeat its event, and contain no token.
func TestEventFindings(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]struct {
		command string
		level   conformance.Level
	}{"late-retry": {"sleep 45", conformance.Should}, "new-token": {"$NEW_TOKEN", conformance.Must}} {
		t.Run(id, func(t *testing.T) {
			t.Parallel()
			fault := eventFaults[slices.IndexFunc(eventFaults, func(f Fault) bool { return slices.Contains(f.Fails, id) })]
			fault.Operations = []string{"updateTable/" + id}
			r := runWithoutChance(t, fault).Results[0]
			commands := strings.Join(r.Commands, "\n")
			if !strings.Contains(commands, want.command) || strings.Contains(commands, Token) {
				t.Errorf("want %q and no token in:\n%s", want.command, commands)
			}
			isMissing := func(kind string) bool { return !slices.Contains(r.Symptoms, kind) }
			if r.Level != want.level || slices.ContainsFunc([]string{"change", "no-change", "refusal"}, isMissing) {
				t.Errorf("the failure has level %s, want the level of its case and a symptom for each kind of attempt: %s", r.Level, r.Finding)
			}
		})
	}
}

// After a commit, a replay may show the newer table, but not without its restrictions.
func TestReplayAfterCommitKeepsRestrictions(t *testing.T) {
	t.Parallel()
	install := func(g *guard) http.Handler {
		var committed sync.Map
		keeps, loses := restrictReads(rowFilter, rowFilter, rowFilter)(g), restrictReads(rowFilter, "{}", rowFilter)(g)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			namespace, table, _ := strings.Cut(r.URL.Path, "/tables")
			if r.Method == http.MethodPost && table != "" {
				committed.Store(namespace, true)
			}
			if _, isOutdated := committed.Load(namespace); isOutdated {
				loses.ServeHTTP(w, r)
				return
			}
			keeps.ServeHTTP(w, r)
		})
	}
	report := runSuite(t, &Fault{install: install}, "createTable/replay", "createTable/later-commit")
	if r := report.Result("createTable", "replay"); r.Status != conformance.Pass {
		t.Errorf("replay is %s, want a pass: %s", r.Status, r.Finding)
	}
	if r := report.Result("createTable", "later-commit"); r.Status != conformance.Fail || r.Harm != conformance.WrongData {
		t.Errorf("later-commit is %s with the harm %q, want a failure with wrong data: %s", r.Status, r.Harm, r.Finding)
	}
}
