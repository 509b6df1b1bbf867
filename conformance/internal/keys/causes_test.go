package keys

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/wait"
)

// namespaceServer is a minimal catalog with namespaces and keys. Tests inject bugs by setting its
// hooks.
type namespaceServer struct {
	// scope returns a prefix for the names of a request's keys.
	scope func(*http.Request) string
	// replay changes the response to a retry.
	replay func(stored reply) reply
	// intercept may answer a new key instead of the catalog. The zero reply means that it doesn't.
	intercept func() reply
	// lifetime is how long keys are kept. The default is 30 minutes.
	lifetime time.Duration
	latency  time.Duration

	mu         sync.Mutex
	namespaces map[string]string
	replies    map[string]reply
	expiries   map[string]time.Time
}

// reset empties the server and applies its defaults. It must be called before the first request.
func (s *namespaceServer) reset() {
	s.namespaces = map[string]string{}
	s.replies = map[string]reply{}
	s.expiries = map[string]time.Time{}
	s.lifetime = cmp.Or(s.lifetime, 30*time.Minute)
}

type reply struct {
	status int
	body   string
}

func (s *namespaceServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	_ = wait.For(context.WithoutCancel(r.Context()), s.latency) // a disconnect must not cut it short
	s.mu.Lock()
	defer s.mu.Unlock()
	key := strings.ToLower(r.Header.Get("Idempotency-Key"))
	if key != "" && s.scope != nil {
		key += s.scope(r)
	}
	if time.Now().After(s.expiries[key]) {
		delete(s.replies, key)
	}
	got, isRetry := s.replies[key]
	if key != "" && !isRetry && s.intercept != nil {
		got = s.intercept()
	}
	switch {
	case got.status == 0:
		got = s.execute(r, body)
	case isRetry && s.replay != nil:
		got = s.replay(got)
	}
	if key != "" && !isRetry {
		s.replies[key] = got
		s.expiries[key] = time.Now().Add(s.lifetime)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(got.status)
	fmt.Fprint(w, got.body)
}

func (s *namespaceServer) execute(r *http.Request, body []byte) reply {
	name := path.Base(r.URL.Path)
	switch {
	case r.Method == http.MethodPost:
		name = fmt.Sprint(rest.AsList(rest.AsObject(rest.DecodeJSON(body))["namespace"])...)
		if s.namespaces[name] != "" {
			return reply{http.StatusConflict, `{"error":{"type":"AlreadyExistsException"}}`}
		}
		s.namespaces[name] = string(body)
	case name == "config", name == "namespaces":
		return reply{http.StatusOK, fmt.Sprintf(`{"idempotency-key-lifetime":"PT%.0fS"}`, s.lifetime.Seconds())}
	case s.namespaces[name] == "":
		return reply{http.StatusNotFound, `{"error":{"type":"NoSuchNamespaceException"}}`}
	case r.Method == http.MethodDelete:
		delete(s.namespaces, name)
		return reply{status: http.StatusNoContent}
	}
	return reply{http.StatusOK, s.namespaces[name]}
}

// Every case that one bug fails reports the same cause, and a stuck key costs the full timeout once.
func TestOneBugHasOneCause(t *testing.T) {
	t.Parallel()
	var requests, connections, newKeys int
	nodes := map[any]int{}
	for want, server := range map[runner.Cause]*namespaceServer{
		runner.SecondEffect: {scope: func(*http.Request) string {
			requests++
			return fmt.Sprint(requests)
		}},
		runner.UnsharedKeys: {scope: func(r *http.Request) string {
			connection := r.Context().Value(connectionKey{})
			if _, isKnown := nodes[connection]; !isKnown {
				connections++
				nodes[connection] = connections % 3
			}
			return fmt.Sprint(nodes[connection])
		}},
		runner.Stored503: {intercept: func() reply {
			if newKeys++; newKeys%4 != 0 {
				return reply{}
			}
			return reply{http.StatusInternalServerError, `{"error":{"type":"InternalServerError"}}`}
		}},
		runner.StuckKey:      {replay: func(reply) reply { return reply{http.StatusServiceUnavailable, "{}"} }},
		runner.RetryRejected: {replay: func(reply) reply { return reply{http.StatusBadRequest, `{"error":{"type":"Duplicate"}}`} }},
		runner.ReplayDiffers: {replay: func(stored reply) reply { return reply{stored.status, stored.body[:len(stored.body)/2]} }},
	} {
		t.Run(string(want), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				started := time.Now()
				causes := map[runner.Cause][]string{}
				for id, result := range runNamespaceCases(t, server) {
					if result.Status == runner.Fail || result.Status == runner.Inconclusive {
						causes[result.Cause] = append(causes[result.Cause], id+": "+result.Finding)
					}
				}
				if len(causes) != 1 || len(causes[want]) < 2 {
					t.Errorf("got the causes %q: %q", slices.Sorted(maps.Keys(causes)), causes)
				}
				if took := time.Since(started); took > 2*retryTimeout {
					t.Errorf("the cases took %v", took)
				}
			})
		})
	}
}

// The original response matches a fresh load, but that doesn't excuse its damaged duplicates,
// whichever client receives it.
func TestDamagedDuplicatesFail(t *testing.T) {
	t.Parallel()
	for _, body := range []string{"", "{}", `{"namespace":["other"]}`} {
		synctest.Test(t, func(t *testing.T) {
			server := &namespaceServer{replay: func(stored reply) reply { return reply{stored.status, body} }}
			if r := runNamespaceCases(t, server)["concurrent"]; r.Status != runner.Fail {
				t.Errorf("duplicates got %q: %s: %s", body, r.Status, r.Finding)
			}
		})
	}
}

// Waiting for the whole retry timeout would let the key expire, which looks like a second execution.
func TestStuckKeyWithShortLifetime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := &namespaceServer{lifetime: 10 * time.Second, replay: func(reply) reply { return reply{http.StatusTooManyRequests, "{}"} }}
		if r := runNamespaceCases(t, server, "replay")["replay"]; r.Cause != runner.StuckKey {
			t.Errorf("replay is %s, want a stuck key: %s", r.Status, r.Finding)
		}
	})
}

// A correct server whose keys expire before it has processed the other keys is not inconclusive.
func TestManyKeysWithShortLifetime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := &namespaceServer{lifetime: 10 * time.Second, latency: 300 * time.Millisecond}
		if r := runNamespaceCases(t, server, "many-keys")["many-keys"]; r.Status != runner.Skipped || r.Finding != errTooSlow.Error() {
			t.Errorf("many-keys is %s, want it skipped because the lifetime is too short: %s", r.Status, r.Finding)
		}
	})
}

// A script doesn't grow with the number of retries that waited for a busy key.
func TestScriptsOmitWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := &namespaceServer{replay: func(reply) reply { return reply{http.StatusServiceUnavailable, "{}"} }}
		for id, result := range runNamespaceCases(t, server) {
			script := strings.Join(result.Commands, "\n")
			if len(result.Commands) > 20 || strings.Count(script, " & #") > duplicates {
				t.Errorf("%s has %d commands:\n%s", id, len(result.Commands), script)
			}
			if result.Status == runner.Fail && !strings.Contains(script, rest.WrongNote) {
				t.Errorf("%s marks no response:\n%s", id, script)
			}
		}
	})
}

const duplicates = 4

const retryTimeout = 30 * time.Second

type connectionKey struct{}

func runNamespaceCases(t *testing.T, server *namespaceServer, ids ...string) map[string]runner.Result {
	t.Helper()
	server.reset()
	url, dial := testkit.ServeInMemory(t, &http.Server{Handler: server, ConnContext: func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, connectionKey{}, c)
	}})
	ctx := rest.WithDialer(t.Context(), dial)
	client, err := rest.Connect(ctx, rest.Target{URL: url}, rest.Limits{Timeout: time.Minute, Connections: 8})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Transport.CloseIdleConnections()
	if ids == nil {
		ids = []string{"replay", "disconnect", "undone", "concurrent", "key-case", "refusal", "dropped"}
	}
	cases := slices.DeleteFunc(NewSuite().Cases(), func(c runner.Case) bool {
		return c.Operation != "createNamespace" && c.Operation != runner.ServerWide || !slices.Contains(ids, c.ID)
	})
	results := map[string]runner.Result{}
	options := runner.Options{Keep: true, Parallel: 1, Duplicates: duplicates, RetryTimeout: retryTimeout}
	if _, err := runner.Run(ctx, client, options, cases, func(i int, r runner.Result) { results[cases[i].ID] = r }); err != nil {
		t.Fatal(err)
	}
	return results
}

func TestEveryCaseExplainsItsCause(t *testing.T) {
	t.Parallel()
	for _, d := range definitions {
		if e := d.cause.Explain(); e.Title == "" || e.Why == "" || e.Advice == "" {
			t.Errorf("the cause of %s is explained as %+v, want a title, a reason and advice", d.ID, e)
		}
	}
}

func TestChangeListsOnlyDifferences(t *testing.T) {
	t.Parallel()
	state := func(step, file string) catalogState {
		return catalogState{objects: map[string]map[string]string{
			"table a.one": {"UUID": "u", "property conform.step": step, "property conform.other": "x", metadataFile: "s3://bucket/" + file},
			"table a.two": {"UUID": "v"},
		}}
	}
	const want = "In the catalog, table a.one changed (metadata file from 1.json to 2.json; property conform.step from 0 to 5)"
	if got := describeChange(state("0", "1.json"), state("5", "2.json")); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
