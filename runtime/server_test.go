package runtime_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// Tests with a guard run in synctest.Test, so that its time limits do not depend on the machine's speed.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

const keyHeader = "Idempotency-Key"

// The operations of the test server.
var (
	createTable = &runtime.Operation{
		ID: "createTable", Method: http.MethodPost, Path: "/v1/{prefix}/namespaces/{namespace}/tables",
		Idempotent: true, KeyHeader: keyHeader, Headers: []string{"X-Jws-Signature"},
		Secrets: []runtime.Secret{{Pointer: "/storage-credentials"}, {Pointer: "/config", Entries: true}},
	}
	updateTable = &runtime.Operation{
		ID: "updateTable", Method: http.MethodPost, Path: "/v1/{prefix}/namespaces/{namespace}/tables/{table}",
		Idempotent: true, KeyHeader: keyHeader, StateUnknown: true,
	}
	replaceTable = &runtime.Operation{
		ID: "replaceTable", Method: http.MethodPut, Path: "/v1/{prefix}/namespaces/{namespace}/tables/{table}",
		Idempotent: true, KeyHeader: keyHeader, KeyRequired: true,
	}
	dropTable = &runtime.Operation{
		ID: "dropTable", Method: http.MethodDelete, Path: "/v1/{prefix}/namespaces/{namespace}/tables/{table}",
		Idempotent: true, KeyHeader: keyHeader,
	}
	loadTable = &runtime.Operation{
		ID: "loadTable", Method: http.MethodGet, Path: "/v1/{prefix}/namespaces/{namespace}/tables/{table}",
	}
	tableExists = &runtime.Operation{
		ID: "tableExists", Method: http.MethodHead, Path: "/v1/{prefix}/namespaces/{namespace}/tables/{table}",
	}
	getToken = &runtime.Operation{
		ID: "getToken", Method: http.MethodPost, Path: "/v1/oauth/tokens", OAuthErrors: true,
	}
)

const (
	tablesPath = "/v1/namespaces/ns/tables"   // POST is createTable
	tablePath  = "/v1/namespaces/ns/tables/t" // POST is updateTable
)

// testServer serves the operations with one handler, which a test can replace.
type testServer struct {
	t      *testing.T
	store  store.Store
	guard  *runtime.Guard
	http   http.Handler
	events *events
	log    *logBuffer

	runs    atomic.Int64 // how often the handler has run
	handler atomic.Value
}

// newServer returns a server with a new in-memory store.
func newServer(t *testing.T, handler runtime.Handler, configure ...func(*runtime.Config)) *testServer {
	t.Helper()
	return newServerWithStore(t, newMemory(t), handler, configure...)
}

func newServerWithStore(t *testing.T, s store.Store, handler runtime.Handler, configure ...func(*runtime.Config)) *testServer {
	t.Helper()
	server := &testServer{t: t, store: s, events: &events{}, log: &logBuffer{}}
	server.setHandler(handler)
	cfg := runtime.Config{
		Observer: server.events,
		Logger:   slog.New(slog.NewTextHandler(server.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
	for _, f := range configure {
		f(&cfg)
	}
	guard, err := runtime.NewGuard(s, cfg)
	if err != nil {
		t.Fatal(err)
	}
	server.guard = guard
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := guard.Close(ctx); err != nil {
			t.Error(err)
		}
		server.wantOnlyPlannedPanics()
	})
	server.http = newRouter(guard, server.handle)
	return server
}

// newRouter serves all operations, with and without a path prefix. The X-User header sets the
// principal.
func newRouter(guard *runtime.Guard, handler runtime.Handler) http.Handler {
	type route struct {
		method  string
		path    *regexp.Regexp
		handler http.Handler
	}
	var routes []route
	for _, op := range []*runtime.Operation{createTable, updateTable, replaceTable, dropTable, loadTable, tableExists, getToken} {
		for _, path := range []string{op.Path, strings.Replace(op.Path, "/{prefix}", "", 1)} {
			pattern := regexp.MustCompile("^" + regexp.MustCompile(`{\w+}`).ReplaceAllString(path, "[^/]*") + "$")
			routes = append(routes, route{op.Method, pattern, guard.Handler(op, path, handler)})
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user := r.Header.Get("X-User"); user != "" {
			r = r.WithContext(runtime.WithPrincipal(r.Context(), user))
		}
		for _, route := range routes {
			if route.method == r.Method && route.path.MatchString(r.URL.EscapedPath()) {
				route.handler.ServeHTTP(w, r)
				return
			}
		}
		runtime.WriteError(w, r, runtime.RouteNotFound(r))
	})
}

func (s *testServer) handle(w http.ResponseWriter, r *http.Request) error {
	s.runs.Add(1)
	return s.handler.Load().(runtime.Handler)(w, r)
}

func (s *testServer) setHandler(handler runtime.Handler) { s.handler.Store(handler) }

// wantRuns checks how often the handler has run since the server started.
func (s *testServer) wantRuns(want int64) {
	s.t.Helper()
	if got := s.runs.Load(); got != want {
		s.t.Errorf("handler ran %d times, want %d", got, want)
	}
}

// plannedPanic is the prefix of every panic value that a test raises on purpose.
const plannedPanic = "broken"

// wantOnlyPlannedPanics checks the log for unplanned panics. The response doesn't reveal them,
// because a panic in a commit gets the same status and error type as an unknown outcome.
func (s *testServer) wantOnlyPlannedPanics() {
	for line := range strings.Lines(s.log.String()) {
		_, value, found := strings.Cut(line, "panic: ")
		if found && !strings.HasPrefix(value, plannedPanic) && !strings.HasPrefix(value, http.ErrAbortHandler.Error()) {
			s.t.Errorf("guard recovered an unplanned panic: %s", line)
		}
	}
}

// record returns the record of a key, or nil if there is none.
func (s *testServer) record(key string) *store.Record {
	s.t.Helper()
	record, err := s.store.Load(context.Background(), key)
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		s.t.Fatalf("load the record: %v", err)
	}
	return record
}

// isRecorded reports whether the outcome of a request is stored.
func (s *testServer) isRecorded(key string) bool {
	s.t.Helper()
	record := s.record(key)
	return record != nil && record.Final()
}

// fromNewJava identifies a client whose errors always have their status as their code.
var fromNewJava = http.Header{"X-Client-Version": {"Apache Iceberg 1.12.0"}}

// request describes a test request. The zero value creates a table without a key.
type request struct {
	method string // default: POST
	path   string // default: tablesPath
	key    string
	body   string // default of POST: {"name":"t"}
	user   string
	header http.Header
	ctx    context.Context
}

func (r request) http() *http.Request {
	if r.method == "" {
		r.method = http.MethodPost
	}
	if r.path == "" {
		r.path = tablesPath
	}
	if r.body == "" && r.method == http.MethodPost {
		r.body = `{"name":"t"}`
	}
	req := httptest.NewRequest(r.method, r.path, strings.NewReader(r.body))
	if r.body == "" {
		req.Body, req.ContentLength = http.NoBody, 0
	} else {
		req.Header.Set("Content-Type", "application/json")
	}
	if r.key != "" {
		req.Header.Set(keyHeader, r.key)
	}
	if r.user != "" {
		req.Header.Set("X-User", r.user)
	}
	maps.Copy(req.Header, r.header)
	if r.ctx != nil {
		req = req.WithContext(r.ctx)
	}
	return req
}

// send sends a request and returns its response.
func (s *testServer) send(r request) *response {
	s.t.Helper()
	w := httptest.NewRecorder()
	s.http.ServeHTTP(w, r.http())
	return &response{w, s.t}
}

// sendAsync sends a request in a new goroutine.
func (s *testServer) sendAsync(r request) <-chan *response {
	result := make(chan *response, 1)
	go func() { result <- s.send(r) }()
	return result
}

// sendConcurrently sends a request n times at once and returns the responses.
func (s *testServer) sendConcurrently(n int, r request) []*response {
	responses := make([]*response, n)
	var wait sync.WaitGroup
	for i := range n {
		wait.Go(func() { responses[i] = s.send(r) })
	}
	wait.Wait()
	return responses
}

type response struct {
	*httptest.ResponseRecorder
	t *testing.T
}

func (r *response) isReplay() bool { return r.Header().Get("Idempotency-Replayed") == "true" }

// want checks the status and the body of a response that is not a replay.
func (r *response) want(status int, body string) *response {
	r.t.Helper()
	return r.check(status, body, false)
}

// wantReplay checks the status and the body of a replay.
func (r *response) wantReplay(status int, body string) *response {
	r.t.Helper()
	return r.check(status, body, true)
}

func (r *response) check(status int, body string, replay bool) *response {
	r.t.Helper()
	if r.Code != status || r.Body.String() != body || r.isReplay() != replay {
		r.t.Errorf("request returned %d %q (replay: %t), want %d %q (replay: %t)", r.Code, r.Body, r.isReplay(), status, body, replay)
	}
	if uncached := r.Header().Get("Cache-Control") == "no-store"; uncached != replay {
		r.t.Errorf("Cache-Control is no-store: %t, want %t", uncached, replay)
	}
	return r
}

// wantError checks that the response is an error in Iceberg's format, and not a replay.
func (r *response) wantError(status int, typ string) *response {
	r.t.Helper()
	var body struct {
		Error struct {
			Message string `json:"message"`
			Type    string `json:"type"`
			Code    int    `json:"code"`
		} `json:"error"`
	}
	decoder := json.NewDecoder(bytes.NewReader(r.Body.Bytes()))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&body); err != nil {
		r.t.Errorf("body %q is not an Iceberg error: %v", r.Body, err)
	}
	e := body.Error
	if r.Code != status || e.Code != status || e.Type != typ || e.Message == "" {
		r.t.Errorf("request returned %d %+v, want %d %s", r.Code, e, status, typ)
	}
	if got := r.Header().Get("Content-Type"); got != "application/json" {
		r.t.Errorf("Content-Type = %q, want application/json", got)
	}
	if r.isReplay() {
		r.t.Error("error response is a replay, want a fresh response")
	}
	return r
}

// wantType checks the type of an error response, which may be a replay.
func (r *response) wantType(typ string) *response {
	r.t.Helper()
	if !strings.Contains(r.Body.String(), `"type":"`+typ+`"`) {
		r.t.Errorf("request returned %d %s, want error type %s", r.Code, r.Body, typ)
	}
	return r
}

// events counts the events and the store calls that the guard reports.
type events struct {
	mu     sync.Mutex
	counts map[runtime.Event]int
	calls  int
}

func (e *events) Observe(_ context.Context, _ *runtime.Operation, event runtime.Event, _ time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.counts == nil {
		e.counts = map[runtime.Event]int{}
	}
	e.counts[event]++
}

func (e *events) ObserveStore(context.Context, runtime.StoreCall, time.Duration, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.calls++
}

func (e *events) count(event runtime.Event) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.counts[event]
}

func (e *events) storeCalls() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.calls
}

// logBuffer is a buffer that is safe for concurrent use.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

func newKey() string { return keyWithTime(time.Now()) }

// keyWithTime returns a new key that contains the given time.
func keyWithTime(createdAt time.Time) string {
	key := uuid.Must(uuid.NewV7())
	for i := range 6 {
		key[i] = byte(createdAt.UnixMilli() >> (8 * (5 - i)))
	}
	return key.String()
}

// sleep advances the fake clock of synctest.Test by d.
func sleep(d time.Duration) {
	time.Sleep(d) //nolint:forbidigo // costs no real time
}

// respondWith returns a handler that writes a response. If body is empty, the response has
// neither a body nor a Content-Type.
func respondWith(status int, body string) runtime.Handler {
	return func(w http.ResponseWriter, _ *http.Request) error {
		if body != "" {
			w.Header().Set("Content-Type", "application/json")
		}
		w.WriteHeader(status)
		_, _ = w.Write([]byte(body))
		return nil
	}
}

// failWith returns a handler that returns err.
func failWith(err error) runtime.Handler {
	return func(http.ResponseWriter, *http.Request) error { return err }
}

// failWithStatus returns a handler that returns an error with the type "X".
func failWithStatus(status int) runtime.Handler {
	return failWith(runtime.Errorf(status, "X", "failed"))
}

func panickingHandler(http.ResponseWriter, *http.Request) error { panic(plannedPanic) }

// blockingHandler returns a handler that signals started, waits for release to be called, and then
// runs next.
func blockingHandler(next runtime.Handler) (handler runtime.Handler, started <-chan struct{}, release func()) {
	start, released := make(chan struct{}, 100), make(chan struct{})
	return func(w http.ResponseWriter, r *http.Request) error {
		start <- struct{}{}
		<-released
		return next(w, r)
	}, start, sync.OnceFunc(func() { close(released) })
}
