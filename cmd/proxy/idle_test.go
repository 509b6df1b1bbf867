package main

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/pipenet"
)

// An engine does not notice that a catalog without keys closes an idle connection just as a request arrives.
func TestIdleClose(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var changes atomic.Int32
		catalog := testkit.NewIdleClosingServer(time.Second, func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet {
				changes.Add(1)
			}
			io.WriteString(w, "{}")
		})
		proxy := startProxy(t, pipenet.Serve(t, catalog))
		engine := &http.Transport{DialContext: pipenet.Dial, DisableKeepAlives: true}
		for _, q := range []struct{ method, path, body string }{
			{"GET", "/config", ""},
			{"GET", "/namespaces", ""},
			{"POST", "/oauth/tokens", "grant_type=client_credentials"},
			{"POST", "/namespaces", `{"namespace":["db"]}`},
			{"POST", "/namespaces/db/tables/t", `{"requirements":[],"updates":[]}`},
			{"POST", "/namespaces/db/tables/t/metrics", `{"report-type":"commit-report"}`},
			{"PUT", "/extension", `{}`},
			{"DELETE", "/extension", ""},
			{"DELETE", "/namespaces/db/tables/t", ""},
		} {
			r, _ := http.NewRequestWithContext(t.Context(), q.method, proxy+"/v1"+q.path, strings.NewReader(q.body))
			response, err := engine.RoundTrip(r)
			if err != nil || response.StatusCode != http.StatusOK {
				t.Fatalf("RoundTrip(%v) = %v, %v; want 200", q, response, err)
			}
			response.Body.Close()
			if count := changes.Swap(0); q.method != http.MethodGet && count != 1 {
				t.Errorf("%v arrives %d times", q, count)
			}
			<-time.After(time.Second)
		}
	})
}
