// Package faulty provides Iceberg REST servers with bugs injected into their handling of
// Idempotency-Key. The bugs come from real servers, and the conformance suite must detect each one.
// Start with Faults and Start.
//
// Each server combines the catalog on SQLite with a correct guard written for these tests, in which
// a fault replaces one step. That guard shares no code with package runtime, so that the suite and
// the production guard can't share a mistake.
package faulty

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// Token and OtherToken are the bearer tokens of two principals.
const (
	Token      = "token-of-alice"
	OtherToken = "token-of-bob"
)

var principals = map[string]string{"Bearer " + Token: "alice", "Bearer " + OtherToken: "bob"}

// tokenPath is the token endpoint. It issues every client a new token for Token's principal.
const tokenPath = "/v1/oauth/tokens"

// principalOf returns a request's principal, or "". Tokens from tokenPath consist of Token, a dot
// and a random suffix.
func principalOf(r *http.Request) string {
	token, _, _ := strings.Cut(r.Header.Get("Authorization"), ".")
	return principals[token]
}

// waitTimeout limits how long a retry waits for the first attempt.
const waitTimeout = 5 * time.Second

// Server is a running server.
type Server struct {
	URL string
	// Warehouse is the directory that holds the table and view files.
	Warehouse string
}

// Start starts a server with the given fault, or a correct server if fault is nil.
func Start(tb testing.TB, fault *Fault) Server {
	tb.Helper()
	warehouse := tb.TempDir()
	g := newGuard(newCatalog(tb, warehouse))
	handler := http.Handler(g)
	if fault != nil {
		handler = fault.install(g)
	}
	server := httptest.NewServer(handler)
	tb.Cleanup(server.Close)
	return Server{server.URL, warehouse}
}

// newCatalog returns a catalog that advertises a key lifetime but ignores keys.
func newCatalog(tb testing.TB, warehouse string) http.Handler {
	tb.Helper()
	dsn := "sqlite:" + filepath.Join(tb.TempDir(), "catalog.db") + "?_pragma=synchronous(off)" // faster
	db, err := sqlstore.OpenDB(tb.Context(), dsn, sqlstore.Options{})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { db.Close() })
	if err := database.Migrate(tb.Context(), db); err != nil {
		tb.Fatal(err)
	}
	c, err := catalog.New(catalog.Config{
		DB: db, Warehouse: "file:" + warehouse, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		tb.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var background sync.WaitGroup
	background.Go(func() { c.RunDeletions(ctx) }) // deletes files
	tb.Cleanup(func() {
		cancel()
		background.Wait()
	})
	e := echo.New()
	api := c.API()
	getConfig := api.GetConfig
	api.GetConfig = func(ctx context.Context, in generated.GetConfigInput) (*generated.CatalogConfig, error) {
		config, err := getConfig(ctx, in)
		if err == nil {
			config.IdempotencyKeyLifetime = new("PT30M")
		}
		return config, err
	}
	generated.Register(e, api, nil)
	return e
}

// response is a response that can be sent several times.
type response struct {
	status int
	header http.Header
	body   []byte
}

// serve returns the response of a handler.
func serve(h http.Handler, r *http.Request) *response {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return &response{w.Code, w.Header(), w.Body.Bytes()}
}

func (a *response) send(w http.ResponseWriter) {
	maps.Copy(w.Header(), a.header)
	w.WriteHeader(a.status)
	_, _ = w.Write(a.body)
}

// errorResponse returns an error in Iceberg's format.
func errorResponse(status int, errorType, message string) *response {
	return &response{
		status: status,
		header: http.Header{"Content-Type": {"application/json"}},
		body:   fmt.Appendf(nil, `{"error":{"message":%q,"type":%q,"code":%d}}`, message, errorType, status),
	}
}

func keyReused(message string) *response {
	return errorResponse(http.StatusUnprocessableEntity, "IdempotencyKeyReusedException", message)
}

func unauthorized(*http.Request) *response {
	return errorResponse(http.StatusUnauthorized, "NotAuthorizedException", "Invalid token")
}

func retryLater() *response {
	a := errorResponse(http.StatusServiceUnavailable, "ServiceUnavailableException", "Try again later")
	a.header.Set("Retry-After", "1")
	return a
}

// request contains the parts of a request that the guard compares.
type request struct {
	principal, method, path, query, body string
	token                                string // only a faulty guard compares it
}

// readRequest reads a request, leaving its body readable again.
func readRequest(r *http.Request) request {
	body, _ := io.ReadAll(r.Body) // if the client has disconnected, the body is incomplete
	r.Body = io.NopCloser(bytes.NewReader(body))
	return request{
		principal: principalOf(r), method: r.Method, path: r.URL.EscapedPath(),
		query: r.URL.Query().Encode(), body: canonicalJSON(body), token: r.Header.Get("Authorization"),
	}
}

func (r request) fingerprint() string {
	return strings.Join([]string{r.principal, r.method, r.path, r.query, r.body}, "\n")
}

// canonicalJSON re-encodes body with sorted object keys.
func canonicalJSON(body []byte) string {
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil {
		return string(body)
	}
	text, _ := json.Marshal(value) // it was JSON before
	return string(text)
}

// record is the stored state of a key.
type record struct {
	fingerprint string
	created     time.Time
	done        chan struct{} // closed after the first attempt
	response    *response     // nil if it is not final
}

// guard executes each keyed request once. Faults override its function fields.
type guard struct {
	catalog http.Handler

	// acceptsKey reports whether keys apply to a request.
	acceptsKey func(*http.Request) bool
	// parseKey returns the normalized key, or false if the header is invalid.
	parseKey func(values []string) (string, bool)
	// fingerprint identifies the request that a key belongs to.
	fingerprint func(request) string
	// recordName returns the key of a record in records.
	recordName func(key, fingerprint string) string
	// replaces reports whether a request with another fingerprint replaces the record.
	replaces func(existing *record, fingerprint string) bool
	// onReuse returns the response to another request with the same key.
	onReuse func(*record) *response
	// onDuplicate returns the response to a retry, or nil to execute it.
	onDuplicate func(context.Context, *record) *response
	// execute returns the response of the catalog.
	execute func(catalog http.Handler, r *http.Request) *response
	// isFinal reports whether a response is stored.
	isFinal func(*http.Request, *response) bool
	// replay changes a stored response before it is sent.
	replay func(*response) *response

	// onInvalidToken returns the response to a request without a principal.
	onInvalidToken func(*http.Request) *response

	// pause delays the request under test on a slow server. It returns an error if the client
	// disconnects.
	pause func(context.Context) error
	// now is the clock for the age of records.
	now func() time.Time

	noReservation bool          // store the record after the first attempt
	lifetime      time.Duration // of records; 0: unlimited
	maxRecords    int           // 0: unlimited

	mu      sync.Mutex
	records map[string]*record
	names   []string // record names in creation order
}

func newGuard(catalog http.Handler) *guard {
	return &guard{
		catalog:     catalog,
		acceptsKey:  isMutation,
		parseKey:    parseUUIDv7,
		fingerprint: request.fingerprint,
		recordName:  func(key, _ string) string { return key },
		replaces:    func(*record, string) bool { return false },
		onReuse:     func(*record) *response { return keyReused("The key belongs to another request") },
		onDuplicate: func(ctx context.Context, existing *record) *response {
			select {
			case <-existing.done:
				return existing.response
			case <-time.After(waitTimeout):
				return retryLater()
			case <-ctx.Done():
				return retryLater()
			}
		},
		execute: func(catalog http.Handler, r *http.Request) *response {
			return serve(catalog, r.WithContext(context.WithoutCancel(r.Context())))
		},
		isFinal: func(_ *http.Request, a *response) bool { return isFinalStatus(a.status) },
		replay:  func(a *response) *response { return a },
		pause:   func(ctx context.Context) error { return wait.For(ctx, slowPause) },
		now:     time.Now,
		records: map[string]*record{},
		onInvalidToken: func(r *http.Request) *response {
			if strings.Contains(readRequest(r).body, "add-snapshot") { // it may be the retry of an applied commit
				return errorResponse(http.StatusInternalServerError, "CommitStateUnknownException", "Invalid token")
			}
			return unauthorized(r)
		},
	}
}

// ServeHTTP implements http.Handler.
func (g *guard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == tokenPath {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":"%s.%s","token_type":"bearer"}`, Token, rand.Text())
		return
	}
	if principalOf(r) == "" {
		g.onInvalidToken(r).send(w)
		return
	}
	values := r.Header.Values("Idempotency-Key")
	if len(values) == 0 || !g.acceptsKey(r) {
		g.catalog.ServeHTTP(w, r)
		return
	}
	key, ok := g.parseKey(values)
	if !ok {
		errorResponse(http.StatusBadRequest, "BadRequestException", "Idempotency-Key must be one UUIDv7").send(w)
		return
	}
	fingerprint := g.fingerprint(readRequest(r))
	g.serveWithKey(r, g.recordName(key, fingerprint), fingerprint).send(w)
}

func (g *guard) serveWithKey(r *http.Request, name, fingerprint string) *response {
	for {
		rec, created := g.reserve(name, fingerprint)
		switch {
		case created:
			return g.firstAttempt(r, name, rec)
		case rec.fingerprint != fingerprint:
			return g.onReuse(rec)
		}
		if a := g.onDuplicate(r.Context(), rec); a != nil {
			return g.replay(a)
		}
	}
}

// reserve returns the named record, creating it if necessary.
func (g *guard) reserve(name, fingerprint string) (rec *record, created bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	rec = g.records[name]
	if rec != nil && (g.lifetime == 0 || g.now().Sub(rec.created) < g.lifetime) && !g.replaces(rec, fingerprint) {
		return rec, false
	}
	rec = &record{fingerprint: fingerprint, created: g.now(), done: make(chan struct{})}
	if !g.noReservation {
		g.records[name] = rec
	}
	if g.names = append(g.names, name); g.maxRecords > 0 && len(g.names) > g.maxRecords {
		delete(g.records, g.names[0])
		g.names = g.names[1:]
	}
	return rec, true
}

// firstAttempt executes a request and stores the response if it is final.
func (g *guard) firstAttempt(r *http.Request, name string, rec *record) *response {
	a := g.execute(g.catalog, r)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isFinal(r, a) {
		rec.response = a
		g.records[name] = rec
	} else {
		delete(g.records, name)
	}
	close(rec.done)
	return a
}

var pathsWithoutKey = regexp.MustCompile(`/(oauth/tokens|metrics|sign)$`)

func isMutation(r *http.Request) bool {
	return (r.Method == http.MethodPost || r.Method == http.MethodDelete) && !pathsWithoutKey.MatchString(r.URL.EscapedPath())
}

var uuidv7 = regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)

func parseUUIDv7(values []string) (string, bool) {
	key := strings.ToLower(values[0])
	return key, len(values) == 1 && uuidv7.MatchString(key)
}

// isFinalStatus reports whether the guard must store a response with this status.
func isFinalStatus(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusRequestTimeout, 419,
		http.StatusMisdirectedRequest, http.StatusTooEarly, http.StatusTooManyRequests:
		return false
	}
	return status < 500
}
