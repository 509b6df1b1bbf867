package runtime_test

import (
	"context"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

func TestSummaryOfNoContentIsReplayedWithItsHeaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
			runtime.Summarize(r.Context(), []byte("summary"))
			w.Header().Set("Location", "/trash/t")
			return respondWith(204, "")(w, r)
		}, func(cfg *runtime.Config) {
			cfg.Replay = func(context.Context, *runtime.Request, []byte) (any, error) { return nil, nil }
		})
		r := request{method: http.MethodDelete, path: tablePath, key: newKey()}
		server.send(r).want(204, "")

		replay := server.send(r).wantReplay(204, "")
		if got := replay.Header().Get("Location"); got != "/trash/t" {
			t.Errorf("Location = %q, want /trash/t", got)
		}
	})
}

func TestReplayMatchesFirstResponse(t *testing.T) {
	t.Parallel()
	const middlewareDefault = "application/vnd.acme.v1"
	for name, test := range map[string]struct {
		contentType, body string
		fromHook          any // nil if the body is stored
	}{
		"stored":       {"text/csv", "a,b", nil},
		"file":         {"application/pdf", "%PDF", []byte("%PDF")},
		"empty file":   {"text/csv", "", []byte(nil)},
		"JSON lines":   {"application/x-ndjson", "1\n2\n", new([]byte("1\n2\n"))},
		"base64":       {"application/json", "\"MTIz\"\n", []byte("123")},
		"text/json":    {"text/json; charset=utf-8", "\"a\"\n", "a"},
		"text":         {"text/plain", "a", new("a")},
		"JSON string":  {"application/json", "\"1\"\n", "1"},
		"vendor JSON":  {"application/vnd.api+json", "{}\n", struct{}{}},
		"middleware's": {middlewareDefault, "{}\n", struct{}{}},

		"vendor object":  {"application/vnd.acme.v2", "{}\n", struct{}{}},
		"vendor string":  {middlewareDefault, "\"a\"\n", "a"},
		"vendor pointer": {"Application/VND.acme; v=1+2", "\"a\"\n", new("a")},
		"vendor file":    {"application/vnd.apache.parquet", "PAR1", []byte("PAR1")},
		"vendor XML":     {"application/vnd.acme+xml", "<a/>", "<a/>"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := request{method: http.MethodPut, path: tablePath, key: newKey()}
				server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
					if test.fromHook != nil {
						runtime.Summarize(r.Context(), []byte("summary"))
					}
					runtime.SetHeader(r.Context(), "content-type", test.contentType)
					runtime.SetHeader(r.Context(), "etag", `"1"`)
					w.Header()["LOCATION"] = []string{"/t"}
					runtime.WriteResponse(w, r, "application/json", []byte(test.body))
					return nil
				}, func(cfg *runtime.Config) {
					cfg.Replay = func(ctx context.Context, _ *runtime.Request, _ []byte) (any, error) {
						if got := runtime.Key(ctx); got != r.key {
							t.Errorf("Key() = %q in Replay, want %q", got, r.key)
						}
						return test.fromHook, nil
					}
				})
				want := http.Header{"Content-Type": {test.contentType}, "ETag": {`"1"`}, "Location": {"/t"}}
				router := server.http
				server.http = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					for name := range want {
						w.Header().Set(name, middlewareDefault)
					}
					router.ServeHTTP(w, r)
				})

				first := server.send(r).want(200, test.body).Header()
				replay := server.send(r).wantReplay(200, test.body).Header()
				replay.Del("Idempotency-Replayed")
				replay.Del("Cache-Control")
				if !reflect.DeepEqual(first, want) || !reflect.DeepEqual(replay, want) {
					t.Errorf("headers = %v and %v in the replay, want %v", first, replay, want)
				}
			})
		})
	}
}

// Authentication names a gateway's account first, and then the user that the gateway acts for.
func TestReplayHookGetsTheHandlersPrincipal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
			runtime.Summarize(r.Context(), []byte("summary"))
			return respondWith(200, "{}")(w, r)
		}, func(cfg *runtime.Config) {
			cfg.Replay = func(ctx context.Context, _ *runtime.Request, _ []byte) (any, error) {
				return runtime.Principal(ctx), nil
			}
		})
		router := server.http
		server.http = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			router.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(r.Context(), "gateway")))
		})
		ctx := context.WithValue(t.Context(), http.ServerContextKey, &http.Server{Handler: server.http})

		r := request{key: newKey(), user: "alice", ctx: ctx}
		server.send(r).want(200, "{}")
		server.send(r).wantReplay(200, "\"alice\"\n")
	})
}

func TestReplayHookMayReturnAReader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
			runtime.Summarize(r.Context(), []byte("summary"))
			return respondWith(200, "{}")(w, r)
		}, func(cfg *runtime.Config) {
			cfg.Replay = func(context.Context, *runtime.Request, []byte) (any, error) {
				return strings.NewReader(`{"id":7}`), nil
			}
		})
		r := request{key: newKey()}
		server.send(r).want(200, "{}")
		server.send(r).wantReplay(200, `{"id":7}`+"\n")
	})
}

func TestResponseFilterSkipsOtherMediaTypes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		op := *replaceTable
		op.FilterResponse = func(int, []byte) []byte { return []byte("{}") }
		server := newServer(t, nil)
		guarded := runtime.Middleware(server.guard, []*runtime.Operation{&op})
		server.http = guarded(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/csv")
			io.WriteString(w, "a,b")
		}))

		r := request{method: http.MethodPut, path: tablePath, key: newKey()}
		server.send(r).want(200, "a,b")
		server.send(r).wantReplay(200, "a,b")
	})
}

func TestDamagedStatusOfCustomOperationIsNotReplayed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		damaged := damagedStore{Store: newMemory(t), outcome: store.Outcome{Status: 403, Kind: store.KindBody}}
		server := newServerWithStore(t, damaged, respondWith(200, "{}"))
		r := request{method: http.MethodPut, path: tablePath, key: newKey()}
		server.send(r).want(200, "{}")
		server.send(r).wantError(500, "InternalServerException")
	})
}

// In transactional mode, the record keeps the handler's 409 even if the table contains the commit.
func TestReplayOfStoredConflict(t *testing.T) {
	t.Parallel()
	const transaction = `{"table-changes":[{"identifier":{"namespace":["ns"],"name":"t"},"requirements":[],
		"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":7,"sequence-number":1}}]}]}`
	const conflict = `{"error":{"message":"m","type":"CommitFailedException","code":409}}`
	for name, test := range map[string]struct {
		snapshotID      string
		status          int
		body, mediaType string
	}{
		"another writer committed first": {snapshotID: "8", status: 409, body: conflict, mediaType: "application/json"},
		"the table contains the commit":  {snapshotID: "7", status: 204},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				table := `{"metadata-location":"1.json","metadata":{"format-version":2,"table-uuid":"a",
					"last-sequence-number":1,"snapshots":[{"sequence-number":1,"snapshot-id":` + test.snapshotID + `}]}}`
				mux := http.NewServeMux()
				mux.HandleFunc("GET /", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, table) })
				mux.HandleFunc("POST /", func(w http.ResponseWriter, r *http.Request) {
					_ = respondWith(409, conflict)(w, r)
				})
				server := newServerWithStore(t, newTransactionalStore(t), nil, func(cfg *runtime.Config) {
					cfg.Mode = runtime.ModeTransactional
				})
				server.http = runtime.Protect(mux, server.guard)
				r := request{path: "/v1/transactions/commit", key: newKey(), body: transaction}
				server.send(r).want(test.status, test.body)

				replay := server.send(r).wantReplay(test.status, test.body)
				if got := replay.Header().Get("Content-Type"); got != test.mediaType {
					t.Errorf("Content-Type = %q, want %q", got, test.mediaType)
				}
				if got := server.events.count(runtime.EventUnknown); got != 0 {
					t.Errorf("the guard reported %d unknown outcomes, want 0", got)
				}
			})
		})
	}
}
