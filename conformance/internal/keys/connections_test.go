package keys

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/testkit"
)

func onFakeClock(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// runBehind runs the named cases against a correct server behind a gateway.
func runBehind(t *testing.T, gateway func(server http.Handler) *http.Server, names ...string) map[string]runner.Result {
	t.Helper()
	server := &namespaceServer{}
	server.reset()
	url, dial := testkit.ServeInMemory(t, gateway(server))
	ctx := rest.WithDialer(t.Context(), dial)
	client, err := rest.Connect(ctx, rest.Target{URL: url}, rest.Limits{Timeout: time.Minute, Connections: 8})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Transport.CloseIdleConnections()
	cases := slices.DeleteFunc(NewSuite().Cases(), func(c runner.Case) bool { return !slices.Contains(names, c.Name()) })
	results := map[string]runner.Result{}
	options := runner.Options{Keep: true, Parallel: 1, Duplicates: 4, RetryTimeout: retryTimeout}
	if _, err := runner.Run(ctx, client, options, cases, func(i int, r runner.Result) { results[cases[i].Name()] = r }); err != nil {
		t.Fatal(err)
	}
	return results
}

// limitConnections returns a gateway that serves one connection at a time, and responds to the
// others with a status.
func limitConnections(status int) func(http.Handler) *http.Server {
	return func(server http.Handler) *http.Server {
		var mu sync.Mutex
		var admitted any
		return &http.Server{
			ConnContext: func(ctx context.Context, c net.Conn) context.Context {
				mu.Lock()
				defer mu.Unlock()
				if admitted == nil {
					admitted = c
				}
				return context.WithValue(ctx, connectionKey{}, admitted == c)
			},
			ConnState: func(c net.Conn, state http.ConnState) {
				mu.Lock()
				defer mu.Unlock()
				if state == http.StateClosed && admitted == c {
					admitted = nil
				}
			},
			Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Context().Value(connectionKey{}) == true {
					server.ServeHTTP(w, r)
					return
				}
				w.Header().Set("Connection", "close")
				w.WriteHeader(status)
			}),
		}
	}
}

// The suite's own idle connections can use up a gateway's limit. Its keys are not stuck then.
func TestConnectionLimitIsNotAFinding(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusServiceUnavailable, http.StatusTooManyRequests} {
		onFakeClock(t, http.StatusText(status), func(t *testing.T) {
			for name, r := range runBehind(t, limitConnections(status), "createNamespace/replay", "createNamespace/undone") {
				if r.Status != runner.Pass {
					t.Errorf("%s is %s, want a pass: %s", name, r.Status, r.Finding)
				}
			}
		})
	}
}

// A baseline from before clock-behind existed must still pass if a known problem blocks that case.
func TestClockBehindDoesNotRepeatOtherProblems(t *testing.T) {
	t.Parallel()
	hasKey := func(r *http.Request) bool { return r.Header.Get("Idempotency-Key") != "" }
	for problem, test := range map[string]struct {
		breaks func(*http.Request) bool
		status int
	}{
		"the undo fails":          {func(r *http.Request) bool { return r.Method == http.MethodDelete }, http.StatusInternalServerError},
		"a key has no effect":     {hasKey, http.StatusOK},
		"a key is rejected":       {hasKey, http.StatusBadRequest},
		"a key causes a 500":      {hasKey, http.StatusInternalServerError},
		"an operation is missing": {func(r *http.Request) bool { return r.Method == http.MethodPost }, http.StatusInternalServerError},
	} {
		onFakeClock(t, problem, func(t *testing.T) {
			gateway := func(server http.Handler) *http.Server {
				return &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if test.breaks(r) {
						w.WriteHeader(test.status)
						return
					}
					server.ServeHTTP(w, r)
				})}
			}
			if r := runBehind(t, gateway, "server/clock-behind")["server/clock-behind"]; r.Status != runner.Skipped {
				t.Errorf("clock-behind is %s, want a skip: %s", r.Status, r.Finding)
			}
		})
	}
}
