package runtime_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/store"
)

// The response determines whether a retry gets a replay, runs like the first request, or runs
// as a request whose outcome is unknown.
func TestOutcomes(t *testing.T) {
	t.Parallel()
	const executed, released, unknown = runtime.EventExecuted, runtime.EventReleased, runtime.EventUnknown
	type test struct {
		name    string
		handler runtime.Handler
		status  int
		typ     string // empty if the response is no error
		want    runtime.Event
	}
	const internal = "InternalServerException"
	tests := []test{
		{"200", respondWith(200, "{}"), 200, "", executed},
		{"204", respondWith(204, ""), 204, "", executed},
		{"302", respondWith(302, ""), 302, "", unknown},
		{"409 written by the handler", respondWith(409, `{"error":{"message":"m","type":"ConflictException","code":409}}`), 409, "ConflictException", executed},
		{"wrapped 409", failWith(fmt.Errorf("commit: %w", runtime.Errorf(409, "", "m"))), 409, "AlreadyExistsException", executed},
		{"nothing written", func(http.ResponseWriter, *http.Request) error { return nil }, 200, "", executed},
		{"not implemented", failWith(runtime.NotImplemented(createTable)), 501, "UnsupportedOperationException", released},
		{"500, not applied", failWith(&runtime.Error{Status: 500, Message: "m", NotApplied: true}), 500, internal, released},
		{"503 with Retry-After", failWith(&runtime.Error{Status: 503, Message: "m", RetryAfter: 1}), 503, "ServiceUnavailableException", released},
		{"307", respondWith(307, ""), 307, "", released},
		{"other error", failWith(errors.New("m")), 500, internal, unknown},
		{"panic", panickingHandler, 500, internal, unknown},
		{"error with status 200", failWithStatus(200), 500, "X", unknown},
		{"error after a part of the response", func(w http.ResponseWriter, _ *http.Request) error {
			_, _ = w.Write([]byte("half"))
			return errors.New("encoding failed")
		}, 500, internal, unknown},
	}
	for event, statuses := range map[runtime.Event][]int{
		executed: {400, 404, 406, 409, 422},
		released: {401, 403, 419, 421, 425, 429},
		unknown:  {408, 499, 500, 502, 503, 504},
	} {
		for _, status := range statuses {
			tests = append(tests, test{fmt.Sprint("error ", status), failWithStatus(status), status, "X", event})
		}
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, test.handler)
				r := request{key: newKey()}
				first := server.send(r)
				if first.Code != test.status || server.events.count(test.want) != 1 {
					t.Errorf("request returned %d %s with events %v, want %d with one %s event", first.Code, first.Body, server.events.counts, test.status, test.want)
				}
				if test.typ != "" {
					first.wantType(test.typ)
				}
				record := server.record(r.key)
				if server.isRecorded(r.key) != (test.want == executed) || (record == nil) != (test.want == released) {
					t.Errorf("record = %+v, want one that matches event %s", record, test.want)
				}
				server.setHandler(respondWith(200, `{"attempt":2}`))
				if test.want == executed {
					server.send(r).wantReplay(test.status, first.Body.String())
					return
				}
				server.send(r).want(200, `{"attempt":2}`)
				if got := server.events.count(runtime.EventTakenOver) == 1; got != (test.want == unknown) {
					t.Errorf("key taken over = %t, want %t", got, !got)
				}
			})
		})
	}
}

func TestReplayedBodies(t *testing.T) {
	t.Parallel()
	random := make([]byte, 4<<10)
	for i := range random {
		random[i] = byte(rand.Uint32())
	}
	for name, test := range map[string]struct {
		body string
		kind store.Kind
	}{
		"empty":          {"", store.KindBody},
		"small":          {strings.Repeat("x", 1023), store.KindBody},
		"compressible":   {strings.Repeat("x", 100<<10), store.KindZstd},
		"incompressible": {string(random), store.KindBody},
		"too large":      {strings.Repeat("x", 100<<10+1), store.KindOmitted},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, func(w http.ResponseWriter, _ *http.Request) error {
					w.Header().Set("Content-Type", "application/octet-stream")
					_, err := w.Write([]byte(test.body))
					return err
				}, func(cfg *runtime.Config) { cfg.MaxStoredBody = 100 << 10 })
				r := request{path: tablePath, key: newKey()}
				server.send(r).want(200, test.body)
				if test.kind != store.KindOmitted {
					server.send(r).wantReplay(200, test.body)
				} else if got := server.send(r).wantError(500, runtime.TypeStateUnknown); !strings.Contains(got.Body.String(), "too large to store") {
					t.Errorf("retry returned %s, want a message containing \"too large to store\"", got.Body)
				}
				server.wantRuns(1)
				outcome := server.record(r.key).Outcome
				if outcome.Kind != test.kind || test.kind != store.KindBody && len(outcome.Payload) > 1000 {
					t.Errorf("outcome was stored as %q with %d bytes, want %q", outcome.Kind, len(outcome.Payload), test.kind)
				}
			})
		})
	}
}

// A response without a body has no Content-Type, even if the handler sets it.
func TestReplayWithoutBody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, func(w http.ResponseWriter, _ *http.Request) error {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(204)
			return nil
		})
		r := request{method: http.MethodDelete, path: tablePath, key: newKey()}
		for _, got := range []*response{server.send(r).want(204, ""), server.send(r).wantReplay(204, "")} {
			if _, ok := got.Header()["Content-Type"]; ok {
				t.Errorf("response headers = %v, want no Content-Type", got.Header())
			}
		}
	})
}

// If a record is damaged, the client gets an error and the request does not run again.
func TestDamagedRecords(t *testing.T) {
	t.Parallel()
	isJSON := http.Header{"Content-Type": {"application/json; charset=utf-8"}}
	for name, outcome := range map[string]store.Outcome{
		"status 0":               {Status: 0, Kind: store.KindBody},
		"status 302":             {Status: 302, Kind: store.KindBody},
		"status 403":             {Status: 403, Kind: store.KindBody},
		"status 500":             {Status: 500, Kind: store.KindBody},
		"status 1000":            {Status: 1000, Kind: store.KindBody},
		"unknown kind":           {Status: 200, Kind: "gzip", Payload: []byte("x")},
		"not compressed":         {Status: 200, Kind: store.KindZstd, Payload: []byte("not compressed")},
		"no compressed data":     {Status: 200, Kind: store.KindZstd, Payload: []byte{}},
		"incomplete compression": {Status: 200, Kind: store.KindZstd, Payload: []byte{0x28, 0xb5, 0x2f, 0xfd}},
		"204 with a body":        {Status: 204, Kind: store.KindBody, Payload: []byte("x")},
		"summary without Replay": {Status: 200, Kind: store.KindSummary, Payload: []byte("x")},
		"incomplete JSON":        {Status: 200, Kind: store.KindBody, Header: isJSON, Payload: []byte(`{"a":{"b":1}`)},
		"empty JSON":             {Status: 404, Kind: store.KindBody, Header: isJSON},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				server := newServerWithStore(t, damagedStore{newMemory(t), outcome}, respondWith(200, "{}"))
				r := request{key: newKey()}
				server.send(r).want(200, "{}")
				got := server.send(r).wantError(500, "InternalServerException")
				if !strings.Contains(got.Body.String(), "will not be executed again") {
					t.Errorf("retry returned %s, want a message containing \"will not be executed again\"", got.Body)
				}
				server.wantRuns(1)
				log := server.log.String()
				if strings.Count(log, "level=ERROR") != 1 || !strings.Contains(log, "key="+r.key+" rule=record-unusable") {
					t.Errorf("log = %q, want one error with the full key and the rule", log)
				}
			})
		})
	}
}

// A corrupt record is no failure of the store, so Config.OnStoreError does not let the request run.
func TestCorruptRecord(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		corrupt := &faultyStore{Store: newMemory(t), reserve: failAlways(fmt.Errorf("row 7: %w", store.ErrCorrupt))}
		server := newServerWithStore(t, corrupt, respondWith(200, "{}"),
			func(cfg *runtime.Config) { cfg.OnStoreError = runtime.StoreErrorBypass })
		server.send(request{key: newKey(), path: tablePath}).wantError(500, runtime.TypeStateUnknown)
		server.wantRuns(0)
	})
}

// damagedStore replaces the outcome of each record that Reserve returns.
type damagedStore struct {
	store.Store
	outcome store.Outcome
}

func (s damagedStore) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	reservation, err := s.Store.Reserve(ctx, claim)
	if reservation.Existing != nil {
		reservation.Existing.Outcome = &s.outcome
	}
	return reservation, err
}

// The summary is stored instead of the body. Config.Replay rebuilds the response from it.
func TestSummary(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
			runtime.Summarize(r.Context(), []byte("replaced by the next call"))
			runtime.Summarize(r.Context(), []byte("s3://warehouse/1.json"))
			w.Header().Set("ETag", `"old"`)
			return respondWith(200, `"first"`)(w, r)
		}, func(cfg *runtime.Config) {
			cfg.Replay = func(ctx context.Context, r *runtime.Request, summary []byte) (any, error) {
				runtime.SetHeader(ctx, "ETag", `"new"`)
				return r.Operation.ID + " " + string(summary), nil
			}
		})
		r := request{path: tablePath, key: newKey()}
		server.send(r).want(200, `"first"`)
		if outcome := server.record(r.key).Outcome; outcome.Kind != store.KindSummary || string(outcome.Payload) != "s3://warehouse/1.json" {
			t.Errorf("stored outcome = %q %q, want the summary", outcome.Kind, outcome.Payload)
		}
		got := server.send(r).wantReplay(200, "\"updateTable s3://warehouse/1.json\"\n")
		if etag := got.Header()["ETag"]; len(etag) != 1 || etag[0] != `"new"` {
			t.Errorf("ETag = %q, want the one set by Config.Replay", etag)
		}

		server.setHandler(func(_ http.ResponseWriter, r *http.Request) error {
			runtime.Summarize(r.Context(), []byte("not used for errors"))
			return runtime.Errorf(409, "", "conflict")
		})
		r.key = newKey()
		server.send(r).wantError(409, "CommitFailedException")
		server.send(r).wantReplay(409, `{"error":{"message":"conflict","type":"CommitFailedException","code":409}}`)
		server.wantRuns(2)
	})
}

// With a summary, a large body is encoded after the record has been stored.
func TestDeferBody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var server *testServer
		r := request{path: tablePath, key: newKey()}
		server = newServer(t, func(w http.ResponseWriter, request *http.Request) error {
			encode := func() ([][]byte, error) {
				if server.record(r.key).Outcome == nil {
					t.Error("body was encoded before the record was stored, want it encoded afterward")
				}
				return [][]byte{[]byte("{}")}, nil
			}
			if runtime.DeferBodyParts(w, request, encode) {
				t.Error("DeferBodyParts = true for a body that the guard stores, want false")
			}
			runtime.Summarize(request.Context(), []byte("summary"))
			if !runtime.DeferBodyParts(w, request, encode) {
				t.Error("DeferBodyParts = false after Summarize, want true")
			}
			runtime.WriteResponse(w, request, "application/json", nil)
			return nil
		})
		got := server.send(r).want(200, "{}")
		if mediaType := got.Header().Get("Content-Type"); mediaType != "application/json" {
			t.Errorf("Content-Type = %q, want application/json", mediaType)
		}
	})
}

// If Config.Replay fails, the client must not get a 4xx, because the request was applied.
func TestReplayHookFails(t *testing.T) {
	t.Parallel()
	var disconnect context.CancelFunc
	for name, test := range map[string]struct {
		replay func(context.Context) (any, error)
		status int
		typ    string
	}{
		"error":       {func(context.Context) (any, error) { return nil, errors.New("no such file") }, 500, runtime.TypeStateUnknown},
		"404":         {func(context.Context) (any, error) { return nil, runtime.Errorf(404, "", "deleted") }, 500, runtime.TypeStateUnknown},
		"503":         {func(context.Context) (any, error) { return nil, runtime.Errorf(503, "", "later") }, 503, "ServiceUnavailableException"},
		"no body":     {func(context.Context) (any, error) { return nil, nil }, 500, runtime.TypeStateUnknown},
		"nil pointer": {func(context.Context) (any, error) { return (*struct{})(nil), nil }, 500, runtime.TypeStateUnknown},
		"no JSON":     {func(context.Context) (any, error) { return func() {}, nil }, 500, runtime.TypeStateUnknown},
		"panic":       {func(context.Context) (any, error) { panic(plannedPanic) }, 500, runtime.TypeStateUnknown},
		"client disconnects": {func(ctx context.Context) (any, error) {
			disconnect()
			return nil, fmt.Errorf("read the file: %w", ctx.Err())
		}, 503, runtime.TypeInProgress},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
					runtime.Summarize(r.Context(), []byte("s"))
					return respondWith(200, "{}")(w, r)
				}, func(cfg *runtime.Config) {
					cfg.Replay = func(ctx context.Context, _ *runtime.Request, _ []byte) (any, error) { return test.replay(ctx) }
				})
				r := request{path: tablePath, key: newKey()}
				server.send(r).want(200, "{}")
				if test.typ == runtime.TypeInProgress {
					r.ctx, disconnect = context.WithCancel(t.Context())
				}
				server.send(r).wantError(test.status, test.typ)
				server.send(request{path: tablePath, key: r.key, header: http.Header{"User-Agent": {"duckdb/v1.5.5"}}}).wantReplay(200, "{}")
				server.wantRuns(1)
			})
		})
	}
}

// A hook's nil pointer is a failure unless the record or the operation shows what it stands for.
func TestHookReturnsNilPointer(t *testing.T) {
	t.Parallel()
	type job struct{}
	for name, test := range map[string]struct {
		isNullable, isLost bool // Config.Reconcile completes a lost attempt
		emptyStatus        int  // the usual status, if it has no body
		status             int  // chosen by the handler and by Config.Reconcile
		result             *job
		wantStatus         int
		wantBody           string
	}{
		"null":                       {status: 200, wantStatus: 200, wantBody: "null"},
		"202 without a body":         {status: 202, wantStatus: 202},
		"failed lookup":              {status: 200, result: &job{}, wantStatus: 500},
		"nullable, since deleted":    {isNullable: true, status: 200, result: &job{}, wantStatus: 200, wantBody: "null"},
		"nullable, another status":   {isNullable: true, status: 201, result: &job{}, wantStatus: 500},
		"lost, nullable":             {isNullable: true, isLost: true, status: 200, wantStatus: 200, wantBody: "null"},
		"lost, 202 without a body":   {isLost: true, status: 202, wantStatus: 202},
		"lost, 204":                  {isLost: true, status: 204, wantStatus: 204},
		"lost, always 202":           {isLost: true, emptyStatus: 202, status: 202, wantStatus: 202},
		"lost, 201 without a body":   {isLost: true, emptyStatus: 201, status: 201, wantStatus: 201},
		"lost, 200 or 201, no body":  {isLost: true, emptyStatus: 200, status: 201, wantStatus: 201},
		"lost, 202 or 207":           {isLost: true, emptyStatus: 202, status: 207, wantStatus: 500},
		"lost, 201 with a body":      {isLost: true, status: 201, wantStatus: 500},
		"lost, and the lookup fails": {isLost: true, status: 200, wantStatus: 500},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, nil, func(cfg *runtime.Config) {
					cfg.Replay = func(context.Context, *runtime.Request, []byte) (any, error) { return (*job)(nil), nil }
					cfg.Reconcile = func(ctx context.Context, _ *runtime.Request) (runtime.ReconcileResult, any, error) {
						runtime.SetStatus(ctx, test.status)
						return runtime.ReconcileApplied, (*job)(nil), nil
					}
				})
				op := &runtime.Operation{
					ID: "take", Method: http.MethodPost, Path: "/jobs", Status: 200, NullResult: test.isNullable,
					Idempotent: true, KeyHeader: keyHeader, CheckKey: func(string) error { return nil },
				}
				if test.emptyStatus != 0 {
					op.Status, op.EmptyResult = test.emptyStatus, true
				}
				server.http = server.guard.Handler(op, op.Path, func(w http.ResponseWriter, r *http.Request) error {
					if test.isLost {
						return errors.New("connection closed during the commit")
					}
					runtime.Summarize(r.Context(), []byte("s"))
					runtime.SetStatus(r.Context(), test.status)
					return codec.RespondNullable(w, r, op, test.result)
				})
				r := request{path: op.Path, key: newKey()}
				server.send(r)
				got := server.send(r)
				if body := strings.TrimSpace(got.Body.String()); got.Code != test.wantStatus || got.Code != 500 && body != test.wantBody {
					t.Errorf("retry returned %d %q, want %d %q", got.Code, body, test.wantStatus, test.wantBody)
				}
			})
		})
	}
}

// The handler of a request with a key runs to its end if the client disconnects.
func TestClientDisconnects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, disconnect := context.WithCancel(t.Context())
		server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
			disconnect()
			select {
			case <-r.Context().Done():
				t.Errorf("handler's context ended with %v, want it to outlive the disconnect", r.Context().Err())
			case <-time.After(time.Second):
			}
			return respondWith(202, "{}")(w, r)
		})
		key := newKey()
		server.send(request{key: key, ctx: ctx})
		server.send(request{key: key}).wantReplay(202, "{}")
		server.wantRuns(1)
	})
}

// The outcome is stored before the client gets any part of the response.
func TestResponseIsSentAfterRecord(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := httptest.NewRecorder()
		s := &faultyStore{Store: newMemory(t), finalize: func(int64) (error, bool) {
			if w.Flushed || w.Body.Len() > 0 || len(w.Header()) > 0 {
				t.Errorf("response was sent before the outcome was stored: %v %s", w.Header(), w.Body)
			}
			return nil, false
		}}
		server := newServerWithStore(t, s, respondWith(200, "{}"))
		server.http.ServeHTTP(w, request{key: newKey()}.http())
		(&response{w, t}).want(200, "{}")
		if got := s.finalizes.Load(); got != 1 {
			t.Errorf("Finalize was called %d times, want 1", got)
		}
	})
}

func TestResponseIsBuffered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, func(w http.ResponseWriter, _ *http.Request) error {
			controller := http.NewResponseController(w)
			if _, _, err := controller.Hijack(); err == nil {
				t.Error("Hijack succeeded, want an error")
			}
			w.WriteHeader(http.StatusEarlyHints) // ignored
			w.WriteHeader(http.StatusNoContent)
			if _, err := w.Write([]byte("x")); !errors.Is(err, http.ErrBodyNotAllowed) {
				t.Errorf("Write after status 204 = %v, want %v", err, http.ErrBodyNotAllowed)
			}
			return controller.Flush()
		})
		if server.send(request{key: newKey()}).want(204, "").Flushed {
			t.Error("the response was flushed before it was recorded")
		}
	})
}
