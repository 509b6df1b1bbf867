package faulty

import (
	"net/http"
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
