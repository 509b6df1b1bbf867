package runtime_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime"
)

func TestAuthenticatedServerAdvertisesKeysOnlyWithOuterLayer(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		header      http.Header
		user        string
		hasNoCaller bool
	}{
		"a bearer token":    {header: http.Header{"Authorization": {"Bearer a"}}},
		"an API key":        {header: http.Header{"X-Api-Key": {"a"}}},
		"only a principal":  {user: "ann"},
		"no authentication": {header: http.Header{"X-Tenant": {"a"}}, hasNoCaller: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := newServer(t, nil)
			guarded := runtime.Middleware(server.guard, runtime.IcebergOperations())(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_ = respondWith(200, `{"defaults":{},"overrides":{},"idempotency-key-lifetime":"PT1H"}`)(w, r)
			}))
			server.http = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				guarded.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(r.Context(), test.user)))
			})
			advertises := func() bool {
				config := server.send(request{method: http.MethodGet, path: "/v1/config", header: test.header})
				return strings.Contains(config.Body.String(), "idempotency-key-lifetime")
			}
			if got := advertises(); got != test.hasNoCaller || strings.Contains(server.log.String(), "wrap the server in Protect") == got {
				t.Errorf("%s: advertises keys: %t, want %t, and otherwise a hint in the log %q", name, got, test.hasNoCaller, server.log)
			}
			if test.hasNoCaller { // only the config endpoint is public
				server.send(request{path: tablePath, header: http.Header{"Authorization": {"Bearer a"}}})
				if advertises() {
					t.Errorf("%s: the server advertises keys after a commit with a token", name)
				}
			}
			server.http = runtime.Protect(server.http, server.guard)
			if !advertises() {
				t.Errorf("%s: a protected server doesn't advertise keys", name)
			}
		})
	}
}
