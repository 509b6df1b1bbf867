package runtime_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

func TestErrorResponses(t *testing.T) {
	t.Parallel()
	secret := errors.New("password=hunter2")
	for name, test := range map[string]struct {
		handler    runtime.Handler
		path       string
		status     int
		typ        string
		retryAfter string
	}{
		"own type":            {failWith(runtime.Errorf(404, "NoSuchTableException", "m")), tablesPath, 404, "NoSuchTableException", ""},
		"wrapped":             {failWith(fmt.Errorf("%w: %w", secret, runtime.Errorf(409, "", "m"))), tablesPath, 409, "AlreadyExistsException", ""},
		"request too large":   {failWith(&http.MaxBytesError{Limit: 7}), tablesPath, 413, "PayloadTooLargeException", ""},
		"other error":         {failWith(secret), tablesPath, 500, "InternalServerException", ""},
		"other error, commit": {failWith(secret), tablePath, 500, "CommitStateUnknownException", ""},
		"panic":               {func(http.ResponseWriter, *http.Request) error { panic(plannedPanic + secret.Error()) }, tablesPath, 500, "InternalServerException", ""},
		"502, commit":         {failWith(&runtime.Error{Status: 502, Message: "m", Cause: secret}), tablePath, 502, "CommitStateUnknownException", ""},
		"503, commit":         {failWith(&runtime.Error{Status: 503, Message: "m", RetryAfter: 1500 * time.Millisecond}), tablePath, 503, "ServiceUnavailableException", "2"},
		"retry after 1 ns":    {failWith(&runtime.Error{Status: 429, Message: "m", RetryAfter: 1}), tablesPath, 429, "TooManyRequestsException", "1"},
		"500, own type":       {failWith(runtime.Errorf(500, "OwnException", "m")), tablePath, 500, "OwnException", ""},
		"no status":           {failWith(&runtime.Error{Message: "m"}), tablesPath, 500, "InternalServerException", ""},
		"invalid status":      {failWith(&runtime.Error{Status: 600, Message: "m"}), tablesPath, 500, "InternalServerException", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				for _, key := range []string{"", newKey()} {
					server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
						w.Header().Set("ETag", `"of a success"`)
						w.Header().Set("Content-Length", "999")
						return test.handler(w, r)
					})
					got := server.send(request{path: test.path, key: key, header: fromNewJava}).wantError(test.status, test.typ)
					if strings.Contains(got.Body.String(), "hunter2") {
						t.Errorf("the response contains the cause: %s", got.Body)
					}
					if retryAfter := got.Header().Get("Retry-After"); retryAfter != test.retryAfter {
						t.Errorf("Retry-After %q, want %q", retryAfter, test.retryAfter)
					}
					if got.Header().Get("ETag") != "" || got.Header().Get("Content-Length") != "" {
						t.Errorf("error response has headers %v, want no ETag or Content-Length", got.Header())
					}
					if log := server.log.String(); strings.Count(log, "level=") != 1 {
						t.Errorf("log = %q, want exactly one line", log)
					}
				}
			})
		})
	}
}

func TestHeadErrorHasNoBody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, failWithStatus(404))
		server.send(request{method: http.MethodHead, path: tablePath}).want(404, "")
	})
}

func TestWriteError(t *testing.T) {
	t.Parallel()
	w := httptest.NewRecorder()
	runtime.WriteError(w, httptest.NewRequest(http.MethodGet, "/other", nil), errors.New("disk is full"))
	(&response{w, t}).want(500, `{"error":{"message":"Internal server error","type":"InternalServerException","code":500}}`)
}

// Java before 1.10.2 deletes a commit's files if the code in the body is 503.
func TestUnavailableCode(t *testing.T) {
	t.Parallel()
	const oldJava, table = "Apache Iceberg 1.6.1 (commit 0123456)", "/v1/namespaces/n/tables/t"
	for name, c := range map[string]struct {
		method, path, client, key string
		status, code              int
	}{
		"updateTable":       {"POST", table, oldJava, "", 503, 500},
		"base and prefix":   {"POST", "/api/v1/a/b/namespaces/n%1Fm/tables/t%2Fu?x=/", oldJava, "", 503, 500},
		"commitTransaction": {"POST", "/v1/p/transactions/commit", oldJava, "", 503, 500},
		"unknown version":   {"POST", table, "Apache Iceberg unspecified", "", 503, 500},
		"key":               {"POST", table, oldJava, newKey(), 503, 503},
		"Java 1.11":         {"POST", table, "Apache Iceberg 1.11.0", "", 503, 503},
		"PyIceberg":         {"POST", table, "PyIceberg 0.12.0", "", 503, 503},
		"loadTable":         {"GET", table, oldJava, "", 503, 503},
		"createTable":       {"POST", "/v1/namespaces/n/tables", oldJava, "", 503, 503},
		"renameTable":       {"POST", "/v1/tables/rename", oldJava, "", 503, 503},
		"reportMetrics":     {"POST", table + "/metrics", oldJava, "", 503, 503},
		"replaceView":       {"POST", "/v1/namespaces/n/views/v", oldJava, "", 503, 503},
		"other status":      {"POST", table, oldJava, "", 429, 429},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, r := httptest.NewRecorder(), httptest.NewRequest(c.method, c.path, nil)
			r.Header.Set("X-Client-Version", c.client)
			r.Header.Set("Idempotency-Key", c.key)
			runtime.WriteError(w, r, &runtime.Error{Status: c.status, Type: "T", Message: "m", RetryAfter: time.Second})
			(&response{w, t}).want(c.status, fmt.Sprintf(`{"error":{"message":"m","type":"T","code":%d}}`, c.code))
			if got := w.Header().Get("Retry-After"); got != "1" {
				t.Errorf("Retry-After %q, want 1", got)
			}
		})
	}
}

func TestWriteErrorUsesContextLogger(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	ctx := runtime.WithLogger(t.Context(), slog.New(slog.NewTextHandler(&log, nil)))
	runtime.WriteError(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/other", nil), errors.New("disk is full"))
	if !strings.Contains(log.String(), "disk is full") {
		t.Errorf("WriteError logged %q, want it to contain \"disk is full\"", log.String())
	}
}

func TestOAuthErrors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct {
			err    error
			status int
			want   string
		}{
			{runtime.Errorf(400, "", `grant "x" is \ not ü`), 400, "invalid_request"},
			{runtime.Errorf(400, "unsupported_grant_type", "m"), 400, "unsupported_grant_type"},
			{runtime.Errorf(401, "", "m"), 401, "invalid_client"},
			{runtime.Errorf(403, "", "m"), 403, "unauthorized_client"},
			{runtime.NotImplemented(getToken), 501, "server_error"},
			{errors.New("m"), 500, "server_error"},
			{runtime.Errorf(503, "", "m"), 503, "temporarily_unavailable"},
		} {
			got := newServer(t, failWith(test.err)).send(request{path: "/v1/oauth/tokens"})
			var body map[string]string
			if err := json.Unmarshal(got.Body.Bytes(), &body); err != nil {
				t.Fatal(err)
			}
			if got.Code != test.status || body["error"] != test.want || len(body) != 2 || strings.ContainsAny(body["error_description"], "\"\\ü") {
				t.Errorf("error %v produced %d %s, want %d %s", test.err, got.Code, got.Body, test.status, test.want)
			}
		}
	})
}

// If a handler fails after the response has started, the connection is closed, so that the
// client does not take the response for complete. Handlers can also close it on purpose.
func TestFailureMidResponseAbortsConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		failLate := func(w http.ResponseWriter, _ *http.Request) error {
			_, _ = w.Write([]byte("half"))
			if err := http.NewResponseController(w).Flush(); err != nil {
				t.Errorf("Flush without a key = %v, want nil", err)
			}
			return errors.New("failed")
		}
		abort := func(http.ResponseWriter, *http.Request) error { panic(http.ErrAbortHandler) }
		for name, test := range map[string]struct {
			handler runtime.Handler
			key     string
		}{
			"failure after the start": {failLate, ""},
			"abort":                   {abort, ""},
			"abort, with a key":       {abort, newKey()},
		} {
			server := newServer(t, test.handler)
			func() {
				defer func() {
					if got, _ := recover().(error); !errors.Is(got, http.ErrAbortHandler) {
						t.Errorf("%s: request panicked with %v, want %v", name, got, http.ErrAbortHandler)
					}
				}()
				server.send(request{key: test.key})
			}()
		}
	})
}

// If an error is caused by a client that has disconnected, it is logged at the debug level.
func TestLogLevel(t *testing.T) {
	t.Parallel()
	canceled := fmt.Errorf("query the database: %w", context.Canceled)
	for name, test := range map[string]struct {
		err         error
		disconnects bool
		want        string
	}{
		"client disconnects":              {canceled, true, "DEBUG"},
		"client disconnects, disk full":   {errors.New("disk is full"), true, "ERROR"},
		"canceled, client still connects": {canceled, false, "ERROR"},
		"refused":                         {runtime.Errorf(409, "", "conflict"), false, "DEBUG"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				ctx, disconnect := context.WithCancel(t.Context())
				defer disconnect()
				server := newServer(t, func(http.ResponseWriter, *http.Request) error {
					if test.disconnects {
						disconnect()
					}
					return test.err
				})
				server.send(request{ctx: ctx})
				if log := server.log.String(); strings.Count(log, "level=") != 1 || !strings.Contains(log, "level="+test.want) {
					t.Errorf("log = %q, want one line at level %s", log, test.want)
				}
			})
		})
	}
}

func TestPanicIsLoggedWithItsStack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, panickingHandler)
		server.send(request{})
		if log := server.log.String(); !strings.Contains(log, "panic: broken") || !strings.Contains(log, "server_test.go") {
			t.Errorf("log = %q, want the panic and its stack", log)
		}
	})
}

func TestWriteErrorReportsNotApplied(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, op := newServer(t, nil), newSignUp()
		server.http = runtime.Middleware(server.guard, []*runtime.Operation{op})(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if server.runs.Add(1) == 1 {
				runtime.WriteError(w, r, &runtime.Error{Status: 500, Message: "Rolled back", NotApplied: true})
			} else {
				w.WriteHeader(204)
			}
		}))
		r := request{path: op.Path, key: newKey()}
		server.send(r)
		server.send(r).want(204, "")
	})
}
