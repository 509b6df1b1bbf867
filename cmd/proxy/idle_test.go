package main

import (
	"io"
	"net/http"
	"strings"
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
		catalog := testkit.NewIdleClosingServer(time.Second, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") })
		proxy := startProxy(t, pipenet.Serve(t, catalog))
		engine := &http.Transport{DialContext: pipenet.Dial, DisableKeepAlives: true}
		for _, q := range []struct{ method, path, body string }{
			{"GET", "/config", ""},
			{"GET", "/namespaces", ""},
			{"POST", "/oauth/tokens", "grant_type=client_credentials"},
			{"POST", "/namespaces", `{"namespace":["db"]}`},
			{"POST", "/namespaces/db/tables/t", `{"requirements":[],"updates":[]}`},
			{"DELETE", "/namespaces/db/tables/t", ""},
		} {
			r, _ := http.NewRequestWithContext(t.Context(), q.method, proxy+"/v1"+q.path, strings.NewReader(q.body))
			response, err := engine.RoundTrip(r)
			if err != nil || response.StatusCode != http.StatusOK {
				t.Fatalf("%v: %v, %v", q, response, err)
			}
			response.Body.Close()
			<-time.After(time.Second)
		}
	})
}
