package catalog_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/labstack/echo/v4"
	"github.com/uptrace/bun"
	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/specwatch"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testdb.Main(m)) }

// testTimeout bounds each wait. It is long enough for a busy machine.
const testTimeout = 5 * time.Minute

// databases maps each kind of database to a function that creates a new one and returns its DSN.
var databases = map[string]func(testing.TB) string{
	"sqlite":   func(t testing.TB) string { return "sqlite:" + filepath.Join(t.TempDir(), "catalog.db") },
	"postgres": func(t testing.TB) string { return testdb.Postgres(t).Database(t) },
	"mysql":    func(t testing.TB) string { return testdb.MySQL(t).Database(t) },
}

// sqlASCII is a PostgreSQL database whose string functions count bytes. Few tests need it, so it is
// not in databases.
const sqlASCII = "postgres-sql-ascii"

// modes lists the guard's modes. In the empty mode, keys are ignored.
var modes = []runtime.Mode{"", runtime.ModeTwoPhase, runtime.ModeTransactional}

// newConfig adds a new database, a warehouse and a silent logger to a configuration.
func newConfig(t testing.TB, config catalog.Config, databaseKind string) catalog.Config {
	t.Helper()
	newDatabase := databases[databaseKind]
	if databaseKind == sqlASCII {
		newDatabase = func(t testing.TB) string { return testdb.Postgres(t).EncodedDatabase(t, "SQL_ASCII") }
	}
	db, err := sqlstore.OpenDB(t.Context(), newDatabase(t), sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	if err := database.Migrate(t.Context(), db); err != nil {
		t.Fatal(err)
	}
	config.DB = db
	if config.Warehouse == "" {
		config.Warehouse = "file:" + testkit.URLSafeTempDir(t)
	}
	if config.Logger == nil {
		config.Logger = slog.New(slog.DiscardHandler)
	}
	return config
}

// newRecords returns the store for the guard's records, or nil for the empty mode.
func newRecords(t testing.TB, db *bun.DB, mode runtime.Mode) (records store.Store) {
	t.Helper()
	var err error
	switch mode {
	case runtime.ModeTransactional:
		if err = sqlstore.Migrate(t.Context(), db); err == nil {
			records, err = sqlstore.New(db, sqlstore.Options{})
		}
	case runtime.ModeTwoPhase:
		records, err = memory.New(memory.Options{})
	default:
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	return records
}

// panicDetector is a log writer that fails the test if the guard recovered a panic. The response
// doesn't reveal one, since it looks like any other unexpected error.
type panicDetector struct{ t testing.TB }

func (d panicDetector) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(" stack=")) {
		d.t.Errorf("the server logged a panic: %s", line)
	}
	return len(line), nil
}

// newHandler returns a catalog behind a guard. The X-Principal header names the principal.
func newHandler(t testing.TB, config catalog.Config, mode runtime.Mode, records store.Store, a catalog.Authorizer) (http.Handler, *catalog.Catalog) {
	t.Helper()
	c, err := catalog.New(config)
	if err != nil {
		t.Fatal(err)
	}
	guard, err := runtime.NewGuard(records, runtime.Config{
		Mode: mode, ReadOnly: catalog.ReadOnlyOperations(), Replay: c.Replay, Reconcile: c.Reconcile, Authorize: c.Authorize(a),
		Logger: slog.New(slog.NewTextHandler(panicDetector{t}, nil)), WaitTimeout: testTimeout, ExecutionTimeout: testTimeout,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		if err := guard.Close(ctx); err != nil {
			t.Error(err)
		}
		if records != nil {
			records.Close()
		}
	})
	e := echo.New()
	e.Use(func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			r := c.Request()
			c.SetRequest(r.WithContext(runtime.WithPrincipal(r.Context(), r.Header.Get("X-Principal"))))
			return next(c)
		}
	})
	generated.Register(e, c.API(), guard)
	return e, c
}

// server is a running catalog server with its client.
type server struct {
	t interface {
		Helper()
		Fatalf(string, ...any)
	}
	url       string
	client    *http.Client
	warehouse string
	db        *bun.DB
	mode      runtime.Mode
}

// start starts a server on SQLite that ignores keys.
func start(t testing.TB, config catalog.Config) server {
	t.Helper()
	return startServer(t, newConfig(t, config, "sqlite"), "")
}

// startServer starts a server. Its client checks all responses against the spec.
func startServer(t testing.TB, config catalog.Config, mode runtime.Mode) server {
	t.Helper()
	handler, c := newHandler(t, config, mode, newRecords(t, config.DB, mode), nil)
	s := httptest.NewServer(handler)
	transport := &http.Transport{MaxIdleConnsPerHost: 64}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.RunDeletions(ctx)
	}()
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		s.Close()
		cancel()
		<-done
	})
	return server{
		t: t, url: s.URL, client: &http.Client{Transport: specwatch.Transport(t, transport), Timeout: testTimeout},
		warehouse: config.Warehouse, db: config.DB, mode: mode,
	}
}

// withNamespace creates the namespace ns.
func (s server) withNamespace() server {
	s.t.Helper()
	s.must(200, s.create("ns"))
	return s
}

// onAllDatabases runs a test on each kind of database in each of the modes.
func onAllDatabases(t *testing.T, modes []runtime.Mode, test func(t *testing.T, s server)) {
	t.Parallel()
	for name := range databases {
		for _, mode := range modes {
			t.Run(name+"/"+string(mode), func(t *testing.T) {
				t.Parallel()
				test(t, startServer(t, newConfig(t, catalog.Config{}, name), mode).withNamespace())
			})
		}
	}
}

// onSQLite runs a test in each mode that honors keys.
func onSQLite(t *testing.T, config catalog.Config, test func(t *testing.T, s server)) {
	t.Parallel()
	for _, mode := range modes[1:] {
		t.Run(string(mode), func(t *testing.T) {
			t.Parallel()
			test(t, startServer(t, newConfig(t, config, "sqlite"), mode).withNamespace())
		})
	}
}

// response is an HTTP response.
type response struct {
	status int
	header http.Header
	text   string
	body   map[string]any // nil if the text is not a JSON object
}

func newResponse(status int, header http.Header, text []byte) response {
	r := response{status: status, header: header, text: string(bytes.TrimSpace(text))}
	_ = json.Unmarshal(text, &r.body)
	return r
}

// message returns the type and the message of an error.
func (r response) message() string {
	e, _ := r.body["error"].(map[string]any)
	return fmt.Sprintf("%v: %v", e["type"], e["message"])
}

func (r response) replayed() bool { return r.header.Get("Idempotency-Replayed") == "true" }

func (r response) metadata() map[string]any {
	m, _ := r.body["metadata"].(map[string]any)
	return m
}

func (r response) properties() map[string]any {
	p, _ := r.metadata()["properties"].(map[string]any)
	return p
}

func (r response) metadataLocation() string {
	location, _ := r.body["metadata-location"].(string)
	return location
}

// do sends a request without re-encoding its path. headers alternates names and values.
func (s server) do(method, path, body string, headers ...string) response {
	s.t.Helper()
	r := s.doWithoutDecoding(method, path, body, headers...)
	return newResponse(r.status, r.header, []byte(r.text))
}

// doWithoutDecoding is do for large responses. It leaves response.body nil.
func (s server) doWithoutDecoding(method, path, body string, headers ...string) response {
	s.t.Helper()
	request, err := http.NewRequest(method, s.url, strings.NewReader(body))
	if err != nil {
		s.t.Fatalf("build the request: %v", err)
	}
	raw, query, _ := strings.Cut(path, "?")
	request.URL.Opaque = "//" + request.URL.Host + raw
	request.URL.RawQuery = query
	setHeaders(request, body, headers)
	got, err := s.client.Do(request)
	if err != nil {
		s.t.Fatalf("%s %s failed: %v", method, path, err)
	}
	defer got.Body.Close()
	text, err := io.ReadAll(got.Body)
	if err != nil || len(text) > 0 && !json.Valid(text) {
		s.t.Fatalf("%s %s: want a JSON response, got error %v and body %s", method, path, err, text)
	}
	return response{status: got.StatusCode, header: got.Header, text: string(bytes.TrimSpace(text))}
}

func (s server) get(path string) response        { s.t.Helper(); return s.do("GET", path, "") }
func (s server) post(path, body string) response { s.t.Helper(); return s.do("POST", path, body) }

// must fails the test unless r has the given status. For a 500, use mustFail.
func (s server) must(status int, r response) response {
	s.t.Helper()
	return s.mustBe(outcome{status: status}, r)
}

// mustFail fails the test unless r is a 500 whose type and message start with message.
func (s server) mustFail(message string, r response) response {
	s.t.Helper()
	return s.mustBe(serverError(message), r)
}

// mustBe fails the test unless r matches want.
func (s server) mustBe(want outcome, r response) response {
	s.t.Helper()
	if !want.matches(r) {
		s.t.Fatalf("got %d %s; want %v", r.status, r.text, want)
	}
	return r
}

// outcome is an expected response.
type outcome struct {
	status int
	// message is the beginning of response.message. A 500 needs it, because the status does not tell one failure from another.
	message string
}

func serverError(message string) outcome { return outcome{http.StatusInternalServerError, message} }

func (o outcome) matches(r response) bool {
	if o.status == http.StatusInternalServerError && o.message == "" {
		panic("a test that expects a 500 must name the error")
	}
	return r.status == o.status && strings.HasPrefix(r.message(), o.message)
}

// send sends a request directly to a handler, as a principal. The target may be malformed.
func send(h http.Handler, principal, method, target, body string, headers ...string) response {
	raw, query, _ := strings.Cut(target, "?")
	r := httptest.NewRequest(method, "/", strings.NewReader(body))
	path, _ := url.PathUnescape(raw)
	r.URL = &url.URL{Path: path, RawPath: raw, RawQuery: query}
	setHeaders(r, body, append(headers, "X-Principal", principal))
	tx := httptest.NewRecorder()
	h.ServeHTTP(tx, r)
	return newResponse(tx.Code, tx.Header(), tx.Body.Bytes())
}

func setHeaders(r *http.Request, body string, headers []string) {
	if strings.HasPrefix(body, "grant_type") {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	} else if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
}

// newKey returns the header for a new idempotency key.
func newKey() []string { return []string{"Idempotency-Key", uuid.Must(uuid.NewV7()).String()} }

// namespacePath returns the path of a namespace as Iceberg's clients encode it.
func namespacePath(levels ...string) string { return "/v1/namespaces/" + encode("%1F", levels) }

func encode(separator string, levels []string) string {
	parts := make([]string, len(levels))
	for i, level := range levels {
		parts[i] = url.PathEscape(level)
	}
	return strings.Join(parts, separator)
}

// The paths of tables and views in the namespace ns.
const (
	tablesPath = "/v1/namespaces/ns/tables"
	viewsPath  = "/v1/namespaces/ns/views"
)

func tablePath(name string) string { return tablesPath + "/" + url.PathEscape(name) }

func viewPath(name string) string { return viewsPath + "/" + url.PathEscape(name) }

func toJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return string(text)
}

func (s server) create(levels ...string) response {
	s.t.Helper()
	return s.post("/v1/namespaces", toJSON(map[string]any{"namespace": levels}))
}

func (s server) createTable(name string, headers ...string) response {
	s.t.Helper()
	return s.do("POST", tablesPath, newTable(name), headers...)
}

func (s server) createView(name string, headers ...string) response {
	s.t.Helper()
	return s.do("POST", viewsPath, newView(name), headers...)
}

const idSchema = `{"type":"struct","schema-id":0,"fields":[{"id":1,"name":"id","required":false,"type":"long"}]}`

// newTable returns a createTable body. Each field is JSON text such as `"stage-create":true`.
func newTable(name string, fields ...string) string {
	return "{" + strings.Join(append(fields, `"name":`+toJSON(name), `"schema":`+idSchema), ",") + "}"
}

func newView(name string, fields ...string) string {
	return newTable(name, append(fields, `"properties":{},"view-version":{"version-id":1,"timestamp-ms":1,"schema-id":0,"summary":{},`+
		`"default-namespace":["ns"],"representations":[{"type":"sql","sql":"select 1 as id","dialect":"trino"}]}`)...)
}

func registration(name, location string, fields ...string) string {
	return "{" + strings.Join(append(fields, `"name":`+toJSON(name), `"metadata-location":`+toJSON(location)), ",") + "}"
}

func renaming(from, to string) string {
	return fmt.Sprintf(`{"source":{"namespace":["ns"],"name":%q},"destination":{"namespace":["ns"],"name":%q}}`, from, to)
}

// update returns a commit without requirements.
func update(updates ...string) string {
	return `{"requirements":[],"updates":[` + strings.Join(updates, ",") + `]}`
}

// updateFrom returns a commit that requires main to be at the given snapshot, or "null" for none.
func updateFrom(main string, updates ...string) string {
	return strings.Replace(update(updates...), "[]", `[{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":`+main+`}]`, 1)
}

func setProperties(properties map[string]string) string {
	return `{"action":"set-properties","updates":` + toJSON(properties) + `}`
}

func setProperty(key, value string) string {
	return update(setProperties(map[string]string{key: value}))
}

func setLocation(location string) string {
	return update(`{"action":"set-location","location":` + toJSON(location) + `}`)
}

// addSnapshot returns an add-snapshot update whose parent is snapshot id-1, if there is one.
func addSnapshot(id int, manifestList string) string {
	parent := ""
	if id > 1 {
		parent = fmt.Sprintf(`"parent-snapshot-id":%d,`, id-1)
	}
	return fmt.Sprintf(`{"action":"add-snapshot","snapshot":{"snapshot-id":%d,%s"sequence-number":%[1]d,"timestamp-ms":%[3]d,`+
		`"manifest-list":%[4]q,"summary":{"operation":"append"},"schema-id":0}}`, id, parent, 1700000000000+id, manifestList)
}

func setMain(id int) string {
	return fmt.Sprintf(`{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%d}`, id)
}

// appendSnapshot returns a commit that adds the first snapshot to main.
func appendSnapshot(id int) string {
	return updateFrom("null", addSnapshot(id, fmt.Sprintf("file:/none/%d.avro", id)), setMain(id))
}

// appendAfter returns a commit that adds a child of parent to main.
func appendAfter(parent, id, sequence int) string {
	return updateFrom(fmt.Sprint(parent), fmt.Sprintf(`{"action":"add-snapshot","snapshot":{"snapshot-id":%d,"parent-snapshot-id":%d,`+
		`"sequence-number":%d,"timestamp-ms":%d,"manifest-list":"file:/none/%[1]d.avro","summary":{"operation":"append"},"schema-id":0}}`,
		id, parent, sequence, 1700000000000+sequence), setMain(id))
}

// tableChange returns one table's part of a transaction.
func tableChange(table, commit string) string {
	return `{"identifier":{"namespace":["ns"],"name":` + toJSON(table) + `},` + commit[1:]
}

func (s server) commitTransaction(changes []string, headers ...string) response {
	s.t.Helper()
	return s.do("POST", "/v1/transactions/commit", `{"table-changes":[`+strings.Join(changes, ",")+`]}`, headers...)
}

// diskPath converts a file: location to a local path.
func diskPath(location string) string {
	return strings.TrimPrefix(strings.TrimPrefix(location, "file:"), "//")
}

// metadataFiles returns the paths of all metadata files in the warehouse.
func (s server) metadataFiles() (found []string) {
	s.t.Helper()
	err := filepath.WalkDir(diskPath(s.warehouse), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.Contains(d.Name(), ".metadata.json") {
			found = append(found, path)
		}
		return nil
	})
	if err != nil {
		s.t.Fatalf("list metadata files: %v", err)
	}
	return found
}

// query returns the integer that a SQL query selects.
func (s server) query(sql string) (n int) {
	s.t.Helper()
	if err := s.db.NewRaw(sql).Scan(context.Background(), &n); err != nil {
		s.t.Fatalf("query %s: %v", sql, err)
	}
	return n
}
