package middleware

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

// Package matrix covers faults. These tests cover what the final state doesn't reveal.

const (
	tableURL    = "/v1/namespaces/n/tables/t"
	updateTable = "POST " + tableURL
)

func newRecords(t *testing.T) store.Store {
	records, err := memory.New(memory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return records
}

func guardOn(t *testing.T, records store.Store, cfg runtime.Config) *runtime.Guard {
	cfg.Logger = slog.New(slog.DiscardHandler)
	guard, err := runtime.NewGuard(records, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { guard.Close(context.Background()) })
	return guard
}

func tableJSON(uuid, text string) string {
	return fmt.Sprintf(`{"metadata":{"format-version":2,"table-uuid":%q,"text":%q},"metadata-location":"m.json"}`, uuid, text)
}

// authenticate accepts tokens such as "alice-1", whose principal is alice.
func authenticate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, _, ok := strings.Cut(r.Header.Get("Authorization"), "-")
		if !ok {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		r.Header.Del("Authorization")
		next.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(r.Context(), name)))
	})
}

func TestIcebergOperationsFollowTheSpec(t *testing.T) {
	if diff := cmp.Diff(generated.Operations, runtime.IcebergOperations()); diff != "" {
		t.Errorf("run go generate ./generated (-generated +runtime):\n%s", diff)
	}
}

func TestLargeResponseIsRebuilt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		records, key, runs := newRecords(t), newKey(), map[string]int{}
		table := tableJSON("a", strings.Repeat("x", 4<<20))
		server := runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			runs[r.Method]++
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, table)
		}), guardOn(t, records, runtime.Config{}))
		send(server, updateTable, key, "Authorization", "Bearer private")
		record, err := records.Load(t.Context(), key)
		if err != nil {
			t.Fatal(err)
		}
		text := fmt.Sprint(*record, *record.Outcome)
		if t.Logf("the record has %d bytes as text", len(text)); len(text) > 1000 || runs["GET"] > 0 || strings.Contains(text, "private") {
			t.Errorf("got %d subrequests, want 0 and a small record without secrets; record: %.1000s", runs["GET"], text)
		}
		table = tableJSON("a", "newer")
		retry := send(server, updateTable, key, "Authorization", "Bearer private")
		wantResponse(t, retry, 200, table, true)
		table = tableJSON("b", "another table")
		wantError(t, send(server, updateTable, key, "Authorization", "Bearer private"), 500, runtime.TypeStateUnknown)
		if runs["POST"] != 1 || len(retry.Header()) != 3 {
			t.Errorf("got %d runs and replay headers %v, want 1 run and 3 headers", runs["POST"], retry.Header())
		}
	})
}

func TestUndeclaredSecretsAreNotStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const secret = `{"s3.secret-access-key":"private"},`
		table := tableJSON("a", "")
		withProperty := strings.Replace(table, `"text"`, `"properties":`+secret+`"text"`, 1)
		for _, c := range []struct{ request, response, replay string }{
			{updateTable, `{"config":` + secret + table[1:], `{"config":{},` + table[1:]},
			{updateTable, withProperty, withProperty},
			{"POST /v1/namespaces", `{"properties":` + secret + `"namespace":[]}`, `{"namespace":[],"properties":{}}`},
		} {
			records, key := newRecords(t), newKey()
			server := runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				io.WriteString(w, c.response)
			}), guardOn(t, records, runtime.Config{}))
			send(server, c.request, key)
			wantResponse(t, send(server, c.request, key), 200, c.replay, true)
			if record, err := records.Load(t.Context(), key); err != nil || strings.Contains(string(record.Outcome.Payload), "private") {
				t.Errorf("response %s: want a record without the secret; Load error = %v", c.response, err)
			}
		}
	})
}

// After a slow attempt, the table may be one that somebody has registered again. Only the same metadata file lets the drop run again.
func TestPurgeRerunRequiresSameMetadataFile(t *testing.T) {
	for _, c := range []struct {
		query, laterFile string
		want             int
	}{{"", "m.json", 2}, {"?purgeRequested=true", "m.json", 2}, {"?purgeRequested=true", "other.json", 1}} {
		synctest.Test(t, func(t *testing.T) {
			drops, key, file := 0, newKey(), "m.json"
			server := runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodDelete {
					drops, file = drops+1, c.laterFile
					<-r.Context().Done()
					return
				}
				updated := map[string]string{"m.json": "1", "other.json": "2000000000000"}[file]
				io.WriteString(w, `{"metadata":{"table-uuid":"a","last-updated-ms":`+updated+`},"metadata-location":"`+file+`"}`)
			}), guardOn(t, newRecords(t), runtime.Config{ExecutionTimeout: time.Minute}))
			send(server, "DELETE "+tableURL+c.query, key)
			if send(server, "DELETE "+tableURL+c.query, key); drops != c.want {
				t.Errorf("case %+v: the drop ran %d times, want %d", c, drops, c.want)
			}
		})
	}
}

func TestNonIcebergOperationRunsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		op := &runtime.Operation{ID: "order", Method: "POST", Path: "/orders", Idempotent: true, KeyHeader: "Idempotency-Key"}
		op.CheckKey = func(string) error { return nil }
		orders := 0
		server := guardOn(t, newRecords(t), runtime.Config{}).Handler(op, op.Path, func(http.ResponseWriter, *http.Request) error {
			orders++
			return io.ErrUnexpectedEOF
		})
		const failure = `{"error":{"message":"Internal server error","type":"InternalServerException","code":500}}`
		wantResponse(t, send(server, "POST /orders", "V1StGXR8Z5jdHi6B"), 500, failure, false)
		wantError(t, send(server, "POST /orders", "V1StGXR8Z5jdHi6B"), 500, runtime.TypeStateUnknown)
		if orders != 1 {
			t.Errorf("%d orders, want 1", orders)
		}
	})
}

func TestPrincipalInsideProtect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mux, key := http.NewServeMux(), newKey()
		mux.HandleFunc(updateTable, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") })
		server := runtime.Protect(authenticate(mux), guardOn(t, newRecords(t), runtime.Config{}))
		send(server, updateTable, key, "Authorization", "alice-1")
		wantResponse(t, send(server, updateTable, key, "Authorization", "alice-2"), 200, "{}", true)
		wantError(t, send(server, updateTable, key, "Authorization", "bob-1"), 422, runtime.TypeKeyReused)
		wantError(t, send(server, updateTable, key, "Authorization", "expired"), 500, runtime.TypeStateUnknown)
		if got := send(server, updateTable, newKey()); got.Code != 401 {
			t.Errorf("first request without a token returned %d, want 401", got.Code)
		}
		large, w := httptest.NewRequest("POST", tableURL, iotest.ErrReader(errors.New("the body was read"))), httptest.NewRecorder()
		if server.ServeHTTP(w, large); w.Code != 401 {
			t.Errorf("large request without a token returned %d, want 401", w.Code)
		}
	})
}

// The wrapped handler would take a read for the drop.
func TestGuardOnSingleRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard := guardOn(t, newRecords(t), runtime.Config{})
		for _, wrap := range []func(http.Handler) http.Handler{
			runtime.Middleware(guard, generated.Operations),
			func(h http.Handler) http.Handler { return runtime.Protect(h, guard) },
		} {
			mux, key, drops := http.NewServeMux(), newKey(), 0
			mux.Handle("DELETE "+tableURL, wrap(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				drops++
				w.WriteHeader(http.StatusNoContent)
			})))
			send(mux, "DELETE "+tableURL, key, "X-Api-Key", "1")
			wantResponse(t, send(mux, "DELETE "+tableURL, key, "X-Api-Key", "1"), 204, "", true)
			if got := send(mux, "DELETE "+tableURL, key); got.Code != 401 || drops != 1 {
				t.Errorf("drop without credentials returned %d after %d runs, want 401 after 1", got.Code, drops)
			}
		}
	})
}

func TestEchoMiddlewareErrorsArePreserved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, key := echo4.New(), newKey()
		e.Use(func(next echo4.HandlerFunc) echo4.HandlerFunc {
			return func(c echo4.Context) error {
				err := next(c)
				if errors.Is(err, io.EOF) {
					return c.String(http.StatusConflict, "exists")
				}
				return err
			}
		})
		echov4.Protect(e, guardOn(t, newRecords(t), runtime.Config{}))
		e.POST("/v1/namespaces", func(echo4.Context) error { return io.EOF })
		for _, isReplay := range []bool{false, true} {
			wantResponse(t, send(e, "POST /v1/namespaces", key), 409, "exists", isReplay)
		}
	})
}

func TestAuthorizeWithProtect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guard := guardOn(t, newRecords(t), runtime.Config{Authorize: func(_ context.Context, r *runtime.Request) error {
			if r.Principal == "guest" {
				return errors.New("no right")
			}
			return nil
		}})
		if text := panicOf(func() { runtime.Protect(http.NewServeMux(), guard) }); !strings.Contains(text, "Config.Authorize") {
			t.Errorf("Protect without an inner layer panicked with %q, want a message about Config.Authorize", text)
		}
		e, key := echo4.New(), newKey()
		e.Use(echo4.WrapMiddleware(authenticate))
		echov4.Protect(e, guard)
		e.POST(tableURL, func(c echo4.Context) error { return c.String(200, "{}") })
		var got []int
		for _, token := range []string{"guest-1", "expired", "alice-1", "expired", "alice-2"} {
			response := send(e, updateTable, key, "Authorization", token)
			if response.Code == 500 {
				wantError(t, response, 500, runtime.TypeStateUnknown)
			}
			got = append(got, response.Code)
		}
		if diff := cmp.Diff([]int{403, 401, 200, 500, 200}, got); diff != "" {
			t.Errorf("response statuses mismatch (-want +got):\n%s", diff)
		}
	})
}

func panicOf(f func()) (text string) {
	defer func() { text = fmt.Sprint(recover()) }()
	f()
	return ""
}

// slowStore simulates a store whose connection pool is busy.
type slowStore struct{ store.Store }

func (s slowStore) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	<-time.After(3 * time.Second)
	return s.Store.Reserve(ctx, claim)
}

// A token ends while a commit waits for its reservation. The retry gets no 4xx, or the commit does not run.
func TestRetryRejectedBeforeReservation(t *testing.T) {
	for retryNode, want := range []int{500, 401} {
		synctest.Test(t, func(t *testing.T) {
			records, key, runs, expiry := slowStore{newRecords(t)}, newKey(), 0, time.Now().Add(time.Second)
			nodes := []*echo4.Echo{echo4.New(), echo4.New()}
			for _, e := range nodes {
				e.Use(func(next echo4.HandlerFunc) echo4.HandlerFunc {
					return func(c echo4.Context) error {
						if time.Now().After(expiry) {
							return echo4.ErrUnauthorized
						}
						return next(c)
					}
				})
				echov4.Protect(e, guardOn(t, records, runtime.Config{Authorize: func(context.Context, *runtime.Request) error { return nil }}))
				e.POST(tableURL, func(c echo4.Context) error { runs++; return c.String(200, "{}") })
			}
			first := make(chan int)
			go func() { first <- send(nodes[0], updateTable, key, "Authorization", "Bearer a").Code }()
			<-time.After(2 * time.Second)
			retry := send(nodes[retryNode], updateTable, key, "Authorization", "Bearer a")
			if want == 500 {
				wantError(t, retry, 500, runtime.TypeStateUnknown)
			}
			if status := <-first; status != 503 || retry.Code != want || runs != 0 {
				t.Errorf("node %d: first attempt returned %d and the retry %d after %d runs, want 503 and %d after 0", retryNode, status, retry.Code, runs, want)
			}
		})
	}
}

func TestNoResponseAtDeadlineIsUnknownOutcome(t *testing.T) {
	forEachServer(t, runtime.Config{ExecutionTimeout: time.Minute}, func(t *testing.T, wrap wrapper) {
		server, key := wrap(func(_ http.ResponseWriter, r *http.Request) error {
			if r.Method == http.MethodPost {
				<-r.Context().Done()
			}
			return nil
		}), newKey()
		for _, key := range []string{key, key, ""} {
			wantError(t, send(server, "POST /v1/tables/rename", key), 500, runtime.TypeStateUnknown)
		}
	})
}

func TestPlanWithUUIDv4Key(t *testing.T) {
	forEachServer(t, runtime.Config{}, func(t *testing.T, wrap wrapper) {
		key := newKey()
		key = key[:14] + "4" + key[15:]
		wantResponse(t, send(wrap(succeed), updateTable+"/plan", key), 200, "", false)
	})
}

func TestMiddlewareStartsNewContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		detach := func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { next.ServeHTTP(w, r.WithContext(context.Background())) })
		}
		e4, e5, guard := echo4.New(), echo5.New(), guardOn(t, newRecords(t), runtime.Config{})
		e4.Use(echo4.WrapMiddleware(detach))
		echov4.Protect(e4, guard)
		e4.POST(tableURL, func(c echo4.Context) error { return c.String(200, "{}") })
		e5.Use(echo5.WrapMiddleware(detach))
		echov5.Protect(e5, guard)
		e5.POST(tableURL, func(c *echo5.Context) error { return c.String(200, "{}") })
		for _, server := range []http.Handler{e4, e5} {
			key := newKey()
			wantResponse(t, send(server, updateTable, key), 200, "{}", false)
			wantResponse(t, send(server, updateTable, key), 200, "{}", true)
		}
	})
}

const firstAppend = `{"requirements":[{"type":"assert-table-uuid","uuid":"a"},{"type":"assert-ref-snapshot-id","ref":"main"}],
	"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":7,"sequence-number":1}}]}`

// The first attempt holds the table's lock beyond its timeout, and may still add the files to the table.
func TestConflictWithOwnAttempt(t *testing.T) {
	for _, key := range []string{newKey(), ""} {
		synctest.Test(t, func(t *testing.T) {
			var lock sync.Mutex
			catalog := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.Method == http.MethodGet:
					io.WriteString(w, tableJSON("a", ""))
				case lock.TryLock():
					<-t.Context().Done()
				default:
					w.WriteHeader(http.StatusConflict)
				}
			})
			server := runtime.Protect(http.TimeoutHandler(catalog, time.Second, ""), guardOn(t, newRecords(t), runtime.Config{}))
			if got := send(withBody(server, firstAppend), updateTable, key); got.Code != 503 {
				t.Errorf("key %q: got %d, want 503", key, got.Code)
			}
			<-time.After(10 * time.Second)
			wantError(t, send(withBody(server, firstAppend), updateTable, key), 500, runtime.TypeStateUnknown)
		})
	}
}
