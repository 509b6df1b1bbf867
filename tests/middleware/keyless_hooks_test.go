package middleware

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

const keylessAppend = `{"requirements":[],"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":7,
	"sequence-number":1,"timestamp-ms":1,"manifest-list":"m.avro","summary":{"operation":"append"}}}]}`

var (
	fromDuckDB  = []string{"User-Agent", "duckdb/v1.5.5(linux_amd64)"}
	fromOldJava = []string{"X-Client-Version", "Apache Iceberg 1.10.0"}
)

// hookedServer sets all three hooks, and calls Guard.Refuse when authentication fails.
type hookedServer struct {
	http.Handler
	guard                  *runtime.Guard
	loginErr, authorizeErr error
	commit                 func() error
}

func newHookedServer(t *testing.T, records store.Store) *hookedServer {
	s := &hookedServer{commit: func() error { return nil }}
	var err error
	s.guard, err = runtime.NewGuard(records, runtime.Config{
		Logger:    slog.New(slog.DiscardHandler),
		Authorize: func(context.Context, *runtime.Request) error { return s.authorizeErr },
		Replay:    func(context.Context, *runtime.Request, []byte) (any, error) { return nil, nil },
		Reconcile: func(context.Context, *runtime.Request) (runtime.ReconcileResult, any, error) {
			t.Error("Reconcile was called without a key")
			return runtime.ReconcileUnknown, nil, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	op := generated.OperationUpdateTable
	route := s.guard.Handler(op, op.Path, func(w http.ResponseWriter, _ *http.Request) error {
		if err := s.commit(); err != nil {
			return err
		}
		w.Write([]byte(`{"metadata":{}}`))
		return nil
	})
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case runtime.IsGuardRequest(r.Context()):
			t.Errorf("unexpected subrequest to %s", r.URL)
		case s.loginErr != nil:
			runtime.WriteError(w, r, s.guard.Refuse(r, op, s.loginErr))
		default:
			route.ServeHTTP(w, r)
		}
	})
	return s
}

func (s *hookedServer) send(body, key string, client []string) *httptest.ResponseRecorder {
	r := newRequest("POST /v1/p/namespaces/n/tables/t", key, []byte(body), client...)
	ctx := context.WithValue(r.Context(), http.ServerContextKey, &http.Server{Handler: s.Handler})
	return serve(s, r.WithContext(ctx))
}

func TestRejectedKeylessCommitWithAllHooks(t *testing.T) {
	t.Parallel()
	expired := runtime.Errorf(401, "", "expired")
	revoked := runtime.Errorf(403, "", "revoked")
	for name, test := range map[string]struct {
		client                 []string
		loginErr, authorizeErr error
		hasProtect, ignoresKey bool
		want                   int
	}{
		"Java, expired token":           {client: fromOldJava, loginErr: expired, want: 500},
		"Java, ignored key":             {client: fromOldJava, loginErr: expired, ignoresKey: true, want: 500},
		"Java, Authorize":               {client: fromOldJava, authorizeErr: revoked, want: 500},
		"DuckDB, expired token":         {client: fromDuckDB, loginErr: expired, want: 401},
		"DuckDB, Authorize":             {client: fromDuckDB, authorizeErr: revoked, want: 204},
		"DuckDB, Refuse":                {client: fromDuckDB, loginErr: revoked, want: 500},
		"DuckDB, Refuse within Protect": {client: fromDuckDB, loginErr: revoked, hasProtect: true, want: 204},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHookedServer(t, newRecords(t))
			var key string
			if test.ignoresKey {
				s = newHookedServer(t, nil)
				key = newKey()
			}
			if test.hasProtect {
				s.Handler = runtime.Protect(s.Handler, s.guard)
			}
			s.send(keylessAppend, key, test.client)
			s.loginErr = test.loginErr
			s.authorizeErr = test.authorizeErr

			got := s.send(keylessAppend, key, test.client)
			if test.want == 500 {
				wantError(t, got, 500, runtime.TypeStateUnknown)
			} else if got.Code != test.want || got.Code == 204 && got.Body.Len() > 0 {
				t.Errorf("got %d %s, want %d without data", got.Code, got.Body, test.want)
			}
			if other := s.send(keylessAppend+" ", "", test.client); other.Code != 401 && other.Code != 403 {
				t.Errorf("a different commit returned %d, want 401 or 403", other.Code)
			}
		})
	}
}

func TestKeylessConflictAwaitsRunningAttemptWithAllHooks(t *testing.T) {
	t.Parallel()
	conflict := runtime.Errorf(409, "", "conflict")
	for _, test := range []struct {
		client []string
		first  error
		want   int
	}{{fromDuckDB, nil, 200}, {fromDuckDB, conflict, 409}, {fromOldJava, nil, 500}, {fromOldJava, conflict, 409}} {
		synctest.Test(t, func(t *testing.T) {
			s := newHookedServer(t, newRecords(t))
			result := make(chan error)
			var requests sync.WaitGroup
			s.commit = func() error { return <-result }
			requests.Go(func() { s.send(keylessAppend, "", test.client) })
			synctest.Wait()

			var got *httptest.ResponseRecorder
			s.commit = func() error { return conflict }
			requests.Go(func() { got = s.send(keylessAppend, "", test.client) })
			synctest.Wait()
			result <- test.first
			requests.Wait()
			if test.want == 500 {
				wantError(t, got, 500, runtime.TypeStateUnknown)
			} else if got.Code != test.want {
				t.Errorf("%s after %v: got %d, want %d", test.client, test.first, got.Code, test.want)
			}
		})
	}
}

// A commit that passes through Middleware and another package's handler must not wait for itself.
func TestKeylessCommitThroughAnotherPackage(t *testing.T) {
	t.Parallel()
	for _, client := range [][]string{fromDuckDB, fromOldJava} {
		synctest.Test(t, func(t *testing.T) {
			s := newHookedServer(t, newRecords(t))
			s.Handler = runtime.Middleware(s.guard, []*runtime.Operation{new(*generated.OperationUpdateTable)})(s.Handler)
			for _, want := range []int{409, 200} {
				s.commit = func() error {
					if want == 409 {
						return runtime.Errorf(409, "", "conflict")
					}
					return nil
				}
				start := time.Now()
				if got := s.send(keylessAppend, "", client); got.Code != want || time.Since(start) > 0 {
					t.Errorf("%s: got %d %s after %v, want %d at once", client, got.Code, got.Body, time.Since(start), want)
				}
			}
		})
	}
}

func TestRefuseLeavesBodyReadable(t *testing.T) {
	t.Parallel()
	guard := newHookedServer(t, newRecords(t)).guard
	large := keylessAppend + strings.Repeat(" ", 1<<20)
	for length, body := range map[int]string{len(keylessAppend): keylessAppend, len(large): large, -1: large} {
		source := strings.NewReader(body)
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v1/p/namespaces/n/tables/t", source)
		r.ContentLength = int64(length)
		if guard.Refuse(r, generated.OperationUpdateTable, runtime.Errorf(403, "", "revoked")) == nil {
			t.Error("Refuse returned nil, want an error")
		}
		if len(body)-source.Len() > 1<<20 {
			t.Error("Refuse read over 1 MiB of an unknown commit")
		}
		if got, err := io.ReadAll(r.Body); err != nil || string(got) != body {
			t.Errorf("Content-Length %d: read %d of %d bytes after Refuse (error: %v), want the whole body", length, len(got), len(body), err)
		}
	}
}
