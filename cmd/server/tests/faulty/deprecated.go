package faulty

import (
	"net/http"
	"testing"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
)

// Intercept starts a proxy for a catalog and returns its URL. handle returns true if it has
// responded to a request; all other requests are forwarded.
//
// Deprecated: Package clienttest has a proxy with faults.
func Intercept(tb testing.TB, catalog string, handle func(http.ResponseWriter, *http.Request) bool) string {
	tb.Helper()
	return testkit.Intercept(tb, catalog, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		if !handle(w, r) {
			next.ServeHTTP(w, r)
		}
	})
}
