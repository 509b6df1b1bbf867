package faulty

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

// A request with a new key cannot repeat an applied commit, so "state unknown" is no refusal of its invalid token.
func TestStateUnknownForNewKeyDoesNotPass(t *testing.T) {
	t.Parallel()
	refusesNothing := changeGuard(func(g *guard) {
		g.onInvalidToken = func(*http.Request) *response {
			return errorResponse(http.StatusInternalServerError, "CommitStateUnknownException", "Invalid token")
		}
	})
	r := runSuite(t, &Fault{install: refusesNothing}, "updateTable/authorization").Results[0]
	if r.Status != conformance.Inconclusive || !strings.Contains(r.Finding, "with an invalid token got 500") {
		t.Errorf("authorization is %s, want inconclusive because of the 500: %s", r.Status, r.Finding)
	}
}

// Target.NewToken lets the new-token case run without OAuth.
func TestStaticNewToken(t *testing.T) {
	t.Parallel()
	const newToken = Token + ".new"
	named := func(name string) *Fault {
		return &eventFaults[slices.IndexFunc(eventFaults, func(f Fault) bool { return f.Name == name })]
	}
	rejectWrites := func(status int) *Fault {
		return &Fault{install: addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
			if isMutation(r) && r.Header.Get("Authorization") == "Bearer "+newToken {
				errorResponse(status, "Rejected", "Rejected "+newToken).send(w)
				return
			}
			g.ServeHTTP(w, r)
		})}
	}
	for name, test := range map[string]struct {
		fault    *Fault
		newToken string
		status   conformance.Status
		finding  string
	}{
		"correct":         {nil, newToken, conformance.Pass, ""},
		"keys per token":  {named("has separate keys for each token"), newToken, conformance.Fail, "with a new token"},
		"compares tokens": {named("compares the token instead of the principal"), newToken, conformance.Fail, "with a new token"},
		"no new token":    {nil, "", conformance.Skipped, "needs --new-token or --credential"},
		"read-only token": {rejectWrites(http.StatusForbidden), newToken, conformance.Inconclusive, "--new-token must be valid"},
		"expired token":   {rejectWrites(http.StatusUnauthorized), newToken, conformance.Inconclusive, "--new-token must be valid"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := conformance.Target{URL: Start(t, test.fault).URL, Token: Token, NewToken: test.newToken}
			report, err := conformance.Run(t.Context(), target, conformance.Options{Only: []string{"updateTable/new-token", "dropTable/new-token"}})
			if err != nil {
				t.Fatal(err)
			}
			if text, err := json.Marshal(report); err != nil || strings.Contains(string(text), Token) || len(report.Leftovers) > 0 {
				t.Errorf("want a report without tokens or leftovers, got %v: %s", err, text)
			}
			for _, r := range report.Results {
				if r.Status != test.status || !strings.Contains(r.Finding, test.finding) {
					t.Errorf("%s is %s, want %s with %q: %s", r.Operation, r.Status, test.status, test.finding, r.Finding)
				}
				if r.Status == conformance.Fail {
					replayCommands(t, r)
				}
			}
		})
	}
}
