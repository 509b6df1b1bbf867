package mount

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"
	echo4 "github.com/labstack/echo/v4"
	middleware4 "github.com/labstack/echo/v4/middleware"
	echo5 "github.com/labstack/echo/v5"
	middleware5 "github.com/labstack/echo/v5/middleware"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
	"github.com/onceberg/onceberg/store/sqlstore"
)

const (
	loadTable   = "GET /v1/namespaces/n/tables/t"
	dropTable   = "DELETE /v1/namespaces/n/tables/t"
	updateTable = `POST /v1/namespaces/n/tables/t {"requirements":[],"updates":[]}`
)

var (
	errNoRows  = errors.New("no rows in the secret table")
	errUnknown = errors.New("the secret host has failed")
)

// team is an application with an error handler and logging middleware. The error handler never
// checks whether the response has already started.
type team struct {
	version
	guard *runtime.Guard
	// function serves the three operations. Subrequests get readErr instead, or errNoRows if
	// that is nil.
	function func(ctx context.Context) error
	readErr  error
	// respond is the error handler. If nil, errNoRows is mapped to echo.ErrNotFound and the
	// adapter's HandleError is called.
	respond func(w http.ResponseWriter, err error)
	// around is the innermost middleware.
	around func(w http.ResponseWriter, next func() error) error

	loggerHandles, compresses, setsHandlerLater, hasProtect bool

	handled, logged []error
	loggedStatus    int
}

func (a *team) routes() []codec.Route {
	api := generated.API{
		LoadTable: func(ctx context.Context, _ generated.LoadTableInput) (*generated.LoadTableResult, error) {
			if runtime.IsGuardRequest(ctx) {
				return nil, cmp.Or(a.readErr, errNoRows)
			}
			return nil, a.function(ctx)
		},
		DropTable: func(ctx context.Context, _ generated.DropTableInput) error { return a.function(ctx) },
		UpdateTable: func(ctx context.Context, _ generated.UpdateTableInput) (*generated.CommitTableResponse, error) {
			return nil, a.function(ctx)
		},
	}
	return fewRoutes(generated.Routes(api, a.guard))
}

func (a *team) handle(w http.ResponseWriter, r *http.Request, err error, usual func(error)) {
	if !runtime.IsGuardRequest(r.Context()) {
		a.handled = append(a.handled, err)
	}
	switch {
	case a.respond != nil:
		a.respond(w, err)
	case errors.Is(err, errNoRows):
		usual(a.httpError(http.StatusNotFound, "gone"))
	default:
		usual(err)
	}
}

func (a *team) log(r *http.Request, status int, err error) error {
	if err != nil && !runtime.IsGuardRequest(r.Context()) {
		a.logged = append(a.logged, err)
		a.loggedStatus = status
	}
	return nil
}

func (a *team) start() http.Handler {
	if a.around == nil {
		a.around = func(_ http.ResponseWriter, next func() error) error { return next() }
	}
	if strings.HasSuffix(a.name, "4") {
		return a.start4()
	}
	return a.start5()
}

func (a *team) start4() http.Handler {
	e := echo4.New()
	e.Logger.SetOutput(io.Discard)
	handler := func(err error, c echo4.Context) {
		a.handle(c.Response(), c.Request(), err, func(err error) { echov4.HandleError(err, c) })
	}
	e.HTTPErrorHandler = handler
	e.Use(middleware4.RequestLoggerWithConfig(middleware4.RequestLoggerConfig{
		HandleError: a.loggerHandles, LogError: true, LogStatus: true,
		LogValuesFunc: func(c echo4.Context, v middleware4.RequestLoggerValues) error {
			return a.log(c.Request(), v.Status, v.Error)
		},
	}))
	if a.compresses {
		e.Use(middleware4.Gzip())
	}
	e.Use(middleware4.BodyLimit("100B"), middleware4.ContextTimeout(time.Hour), func(next echo4.HandlerFunc) echo4.HandlerFunc {
		return func(c echo4.Context) error { return a.around(c.Response(), func() error { return next(c) }) }
	})
	if a.hasProtect {
		echov4.Protect(e, a.guard)
	}
	if a.base == "" {
		echov4.Register(e, a.routes())
	} else {
		echov4.Mount(e, e.Group(groupPath), a.routes())
	}
	if a.setsHandlerLater {
		e.HTTPErrorHandler = handler
	}
	return e
}

func (a *team) start5() http.Handler {
	e := echo5.New()
	e.Logger = slog.New(slog.DiscardHandler)
	handler := func(c *echo5.Context, err error) {
		a.handle(c.Response(), c.Request(), err, func(err error) { echov5.HandleError(c, err) })
	}
	e.HTTPErrorHandler = handler
	e.Use(middleware5.RequestLoggerWithConfig(middleware5.RequestLoggerConfig{
		HandleError: a.loggerHandles, LogStatus: true,
		LogValuesFunc: func(c *echo5.Context, v middleware5.RequestLoggerValues) error {
			return a.log(c.Request(), v.Status, v.Error)
		},
	}))
	if a.compresses {
		e.Use(middleware5.Gzip())
	}
	e.Use(middleware5.BodyLimit(100), middleware5.ContextTimeout(time.Hour), func(next echo5.HandlerFunc) echo5.HandlerFunc {
		return func(c *echo5.Context) error { return a.around(c.Response(), func() error { return next(c) }) }
	})
	if a.hasProtect {
		echov5.Protect(e, a.guard)
	}
	if a.base == "" {
		echov5.Register(e, a.routes())
	} else {
		echov5.Mount(e, e.Group(groupPath), a.routes())
	}
	if a.setsHandlerLater {
		e.HTTPErrorHandler = handler
	}
	return e
}

// setup combines an Echo version with a guard, with or without keys.
type setup struct {
	version
	guard                   *runtime.Guard
	isTransactional, hasKey bool
}

func (s setup) newTeam(err error, respond func(http.ResponseWriter, error)) *team {
	return &team{version: s.version, guard: s.guard, respond: respond, function: func(context.Context) error { return err }}
}

func (s setup) headers() []string {
	if s.hasKey {
		return []string{"Accept-Encoding", "gzip", "Idempotency-Key", uuid.Must(uuid.NewV7()).String()}
	}
	return []string{"Accept-Encoding", "gzip"}
}

func (s setup) expect(t *testing.T, a *team, request, want string) http.Header {
	t.Helper()
	w := s.send(a.start(), request, s.headers()...)
	if got := icebergError(w); !strings.HasPrefix(got, want) || strings.Contains(got, "secret") {
		t.Errorf("%s:\n got %s\nwant %s", request, got, want)
	}
	return w.Result().Header
}

func newSQLGuard(t *testing.T, config runtime.Config) *runtime.Guard {
	t.Helper()
	guard, _ := newSQLGuardAndStore(t, config)
	return guard
}

func newSQLGuardAndStore(t *testing.T, config runtime.Config) (*runtime.Guard, *sqlstore.Store) {
	t.Helper()
	config.SealKey = make([]byte, 32)
	db, err := sqlstore.OpenDB(t.Context(), "sqlite:"+t.TempDir()+"/db?_pragma=synchronous(off)", sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := sqlstore.Migrate(t.Context(), db); err != nil {
		t.Fatal(err)
	}
	records, err := sqlstore.New(db, sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	config.Logger = slog.New(slog.DiscardHandler)
	guard, err := runtime.NewGuard(records, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { guard.Close(context.Background()); records.Close(); db.Close() })
	return guard, records
}

func forEachSetUp(t *testing.T, test func(*testing.T, setup)) {
	t.Helper()
	forEach(t, versions, func(t *testing.T, v version) {
		twoPhase, _ := newGuard(t)
		transactional := newSQLGuard(t, runtime.Config{Mode: runtime.ModeTransactional})
		for name, s := range map[string]setup{
			"no-guard": {v, nil, false, false}, "two-phase": {v, twoPhase, false, false}, "two-phase-key": {v, twoPhase, false, true},
			"transactional": {v, transactional, true, false}, "transactional-key": {v, transactional, true, true},
		} {
			t.Run(name, func(t *testing.T) { test(t, s) })
		}
	})
}

func mapsNoRows(w http.ResponseWriter, err error) {
	if !errors.Is(err, errNoRows) {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("X-Reason", "rows")
	http.Error(w, "gone", http.StatusNotFound)
}

func mapsAllTo(status int) func(http.ResponseWriter, error) {
	return func(w http.ResponseWriter, err error) {
		w.Header().Set("Retry-After", "3")
		http.Error(w, err.Error(), status)
	}
}

func TestFunctionErrorReachesEchoErrorHandler(t *testing.T) {
	const want = "404 NoSuchTableException: gone"
	forEachSetUp(t, func(t *testing.T, s setup) {
		failure := fmt.Errorf("load: %w", errNoRows)
		for habits := range 8 {
			for _, request := range []string{loadTable, dropTable} {
				a := s.newTeam(failure, mapsNoRows)
				a.loggerHandles = habits&1 > 0
				a.compresses = habits&2 > 0
				a.setsHandlerLater = habits&4 > 0
				h, headers := a.start(), s.headers()
				w := s.send(h, request, headers...)
				if got := icebergError(w); got != want || w.Header().Get("X-Reason") != "rows" {
					t.Errorf("habits %04b: %s returned %q with headers %v, want %q with the X-Reason header", habits, request, got, w.Header(), want)
				}
				calls := 1
				if a.loggerHandles && a.setsHandlerLater { // the logger calls that handler directly
					calls = 2
				}
				if len(a.handled) != calls || !errors.Is(a.handled[0], failure) {
					t.Errorf("habits %04b, %s: the error handler received %v, want %v in %d calls", habits, request, a.handled, failure, calls)
				}
				if len(a.logged) != 1 || !errors.Is(a.logged[0], failure) || a.loggedStatus != 404 {
					t.Errorf("habits %04b, %s: the logger saw %d %v, want one 404 with %v", habits, request, a.loggedStatus, a.logged, failure)
				}

				w = s.send(h, request, headers...)
				wantsReplay := s.hasKey && request == dropTable
				if got := icebergError(w); got != want || wantsReplay != (w.Header().Get("Idempotency-Replayed") == "true") {
					t.Errorf("habits %04b: retry of %s returned %q with headers %v, want %q with replayed = %t", habits, request, got, w.Header(), want, wantsReplay)
				}
			}
		}
	})
}

func TestErrorHandlerVariants(t *testing.T) {
	sends := func(status int, contentType, body string) func(http.ResponseWriter, error) {
		return func(w http.ResponseWriter, _ error) { writes(status, contentType, body)(step{w: w}) }
	}
	forEachSetUp(t, func(t *testing.T, s setup) {
		for _, test := range []struct {
			err     error
			respond func(http.ResponseWriter, error)
			want    string
		}{
			{errNoRows, nil, "404 NoSuchTableException: gone"},
			{errNoRows, sends(404, "text/html", "<p>secret"), "404 NoSuchTableException: Not Found"},
			{errNoRows, sends(404, "application/json", `{"error":{"type":"OwnException","message":"m"}}`), "404 OwnException: m"},
			{errNoRows, sends(404, "application/json", `{"error":{"type":"not_found","message":"m"}}`), "404 NoSuchTableException: m"},
			{errNoRows, mapsAllTo(404), "404 NoSuchTableException: Not Found"},
			{fmt.Errorf("load: %w", errNoRows), sends(404, "text/plain", errNoRows.Error()), "404 NoSuchTableException: Not Found"},
			{errNoRows, mapsAllTo(502), "502 InternalServerException: Bad Gateway"},
			{errNoRows, mapsAllTo(200), "500 "},
			{errNoRows, mapsAllTo(302), "500 "},
			{errNoRows, func(http.ResponseWriter, error) {}, "500 "},
			{errNoRows, func(http.ResponseWriter, error) { panic("secret") }, "500 "},
			{errUnknown, mapsNoRows, "500 "},
			{fmt.Errorf("secret: %w", s.httpError(400, "bad")), mapsNoRows, "400 BadRequestException: bad"},
			{s.httpError(403, "secret"), mapsAllTo(404), "404 NoSuchTableException: Not Found"},
			{runtime.Errorf(404, "", "own"), mapsAllTo(400), "404 NoSuchTableException: own"},
		} {
			s.expect(t, s.newTeam(test.err, test.respond), loadTable, test.want)
			if test.want[0] == '5' { // after a failed drop, the guard may choose another 5xx
				test.want = "5"
			}
			s.expect(t, s.newTeam(test.err, test.respond), dropTable, test.want)
		}
	})
}

func TestUnknownOutcomeStaysUnknown(t *testing.T) {
	const unknown = "500 CommitStateUnknownException"
	forEachSetUp(t, func(t *testing.T, s setup) {
		s.expect(t, s.newTeam(errNoRows, mapsNoRows), updateTable, "404 ")
		a := s.newTeam(nil, mapsAllTo(400))
		a.function = func(context.Context) error { panic("secret") }
		if s.expect(t, a, updateTable, unknown); len(a.logged) != 1 {
			t.Errorf("after a panic, the logger saw %v, want one error", a.logged)
		}
		header := s.expect(t, s.newTeam(errUnknown, mapsAllTo(503)), updateTable, "503 ")
		if asksForRetry := header.Get("Retry-After") == "3"; asksForRetry != s.isTransactional {
			t.Errorf("the 503 has headers %v, want Retry-After: 3 only in transactional mode", header)
		}
		for _, status := range []int{400, 409, 429, 501} {
			s.expect(t, s.newTeam(errUnknown, mapsAllTo(status)), updateTable, unknown)
		}
		s.expect(t, s.newTeam(errUnknown, mapsAllTo(429)), dropTable, "500 ")
		s.expect(t, s.newTeam(errUnknown, mapsAllTo(400)), dropTable, "500 ")
		s.expect(t, s.newTeam(s.httpError(500, "failed"), mapsAllTo(400)), dropTable, "500 ")
		if s.isTransactional { // the rollback makes each refusal true that the error handler chooses for a known error
			s.expect(t, s.newTeam(errors.Join(errNoRows, context.Canceled), mapsNoRows), dropTable, "404 ")
			return
		}
		usesStatusCode := func(w http.ResponseWriter, err error) { w.WriteHeader(cmp.Or(echo5.StatusCode(err), 500)) }
		s.expect(t, s.newTeam(fmt.Errorf("clean up: %w", serviceError{errUnknown}), usesStatusCode), updateTable, unknown)
		s.expect(t, s.newTeam(errors.Join(errNoRows, io.ErrUnexpectedEOF), mapsNoRows), dropTable, "500 ")
	})
}

// fullDiskError mimics a driver's SQLITE_FULL error.
type fullDiskError struct{ error }

func (fullDiskError) Code() int { return 13 }

func TestCatchAllErrorStatusDoesNotFinalizeOutage(t *testing.T) {
	outages := []error{&net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}, fullDiskError{errors.New("the disk is full")}}
	forEach(t, versions, func(t *testing.T, v version) {
		s := setup{v, newSQLGuard(t, runtime.Config{Mode: runtime.ModeTransactional}), true, true}
		for _, status := range []int{400, 403, 404, 409, 422} {
			for _, outage := range outages {
				a := s.newTeam(outage, mapsAllTo(status))
				h, headers := a.start(), s.headers()
				first := s.send(h, dropTable, headers...)
				a.function = func(context.Context) error { return nil }
				retry := s.send(h, dropTable, headers...)
				if first.Code < http.StatusInternalServerError || retry.Code != http.StatusNoContent {
					t.Errorf("catch-all status %d, error %q: drop returned %d and its retry %d, want 5xx and 204", status, outage, first.Code, retry.Code)
				}
			}
		}
	})
}

// busyError mimics a driver's SQLITE_BUSY error.
type busyError struct{ error }

func (busyError) Code() int { return 5 }

func TestTransactionAfterMappedError(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for _, hasKey := range []bool{false, true} {
			s := setup{v, newSQLGuard(t, runtime.Config{Mode: runtime.ModeTransactional}), true, hasKey}
			results := []error{errNoRows, busyError{errors.New("database is locked (5) (SQLITE_BUSY)")}, nil}
			a := s.newTeam(nil, mapsAllTo(404))
			a.function = func(ctx context.Context) error {
				tx, _ := sqlstore.Tx(ctx)
				if _, err := tx.ExecContext(ctx, "CREATE TABLE changes (id INT)"); err != nil {
					t.Errorf("the earlier change was not rolled back: %v", err)
				}
				result := results[0]
				results = results[1:]
				return result
			}
			s.expect(t, a, dropTable, "404 ")
			if s.expect(t, a, dropTable, "204 "); len(a.logged) != 1 { // the store repeats the transaction
				t.Errorf("the logger saw %v, want one error", a.logged)
			}
		}
	})
}

func TestMiddlewareAfterFunctionError(t *testing.T) {
	forEachSetUp(t, func(t *testing.T, s setup) {
		for name, around := range map[string]func(http.ResponseWriter, func() error) error{
			"responds": func(w http.ResponseWriter, next func() error) error {
				http.Error(w, fmt.Sprint(next()), 400)
				return nil
			},
			"replaces": func(_ http.ResponseWriter, next func() error) error { next(); return s.httpError(400, "other") },
			"repeats":  func(_ http.ResponseWriter, next func() error) error { next(); return next() },
		} {
			for failure, want := range map[error]string{errNoRows: "404 NoSuchTableException: gone", errUnknown: "500 CommitStateUnknownException"} {
				for _, compresses := range []bool{false, true} {
					runs := 0
					a := &team{version: s.version, guard: s.guard, respond: mapsNoRows, around: around, compresses: compresses}
					a.function = func(context.Context) error { runs++; return failure }
					if s.expect(t, a, updateTable, want); runs != 1 {
						t.Errorf("%s: the function ran %d times, want 1", name, runs)
					}
				}
			}
		}
	})
}

func TestBuiltInEchoMiddlewareErrors(t *testing.T) {
	forEachSetUp(t, func(t *testing.T, s setup) {
		for _, request := range []string{loadTable, updateTable} {
			a := &team{version: s.version, guard: s.guard, loggerHandles: true}
			a.function = func(context.Context) error { return context.DeadlineExceeded } // ContextTimeout looks only at the error
			if header := s.expect(t, a, request, "503 "); header.Get("Retry-After") != "" || a.loggedStatus != 503 {
				t.Errorf("%s: the logger saw %d and the headers are %v, want 503 without Retry-After", request, a.loggedStatus, header)
			}
		}

		a := s.newTeam(errUnknown, nil)
		h := a.start()
		w := s.send(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.ContentLength = -1 // chunked
			h.ServeHTTP(w, r)
		}), updateTable+strings.Repeat(" ", 100), s.headers()...)
		if got := icebergError(w); !strings.HasPrefix(got, "413 PayloadTooLargeException") || len(a.handled) != 1 || len(a.logged) != 1 {
			t.Errorf("got %q with handled errors %v and logged errors %v, want 413 and one of each", got, a.handled, a.logged)
		}
	})
}

// With Authorize, Protect runs the guard in the middleware chain, not in the generated handler.
func TestFunctionErrorBehindProtect(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for _, mode := range []runtime.Mode{runtime.ModeTwoPhase, runtime.ModeTransactional} {
			guard := newSQLGuard(t, runtime.Config{Mode: mode, Authorize: func(context.Context, *runtime.Request) error { return nil }})
			for habits := range 4 {
				s := setup{version: v, guard: guard, hasKey: habits&1 > 0}
				for _, request := range []string{loadTable, dropTable} {
					a := s.newTeam(errNoRows, mapsNoRows)
					a.hasProtect = true
					a.setsHandlerLater = habits&2 > 0
					if s.expect(t, a, request, "404 NoSuchTableException: gone"); len(a.handled) != 1 || len(a.logged) != 1 {
						t.Errorf("%v, habits %02b, %s: got handled errors %v and logged errors %v, want one of each", mode, habits, request, a.handled, a.logged)
					}
				}
			}
		}
	})
}

// The guard replaces a conflict that no subrequest confirms. It does so after all middleware has
// returned, even with a second outer layer.
func TestGuardVerifiesMappedConflict(t *testing.T) {
	const commit = `POST /v1/namespaces/n/tables/t {"requirements":[{"type":"assert-create"}],"updates":[{"action":"assign-uuid","uuid":"u"}]}`
	forEach(t, versions, func(t *testing.T, v version) {
		for _, hasProtect := range []bool{false, true} {
			guard, _ := newGuard(t)
			s := setup{version: v, guard: guard, hasKey: true}
			a := s.newTeam(errNoRows, func(w http.ResponseWriter, err error) {
				if errors.Is(err, errNoRows) {
					w.WriteHeader(http.StatusConflict)
				}
			})
			a.readErr = errUnknown
			a.hasProtect = hasProtect
			s.expect(t, a, commit, "500 CommitStateUnknownException: The commit was rejected, but")
		}
	})
}

// Before it replays a drop to another token, the guard loads the table. Only the error handler knows that the table is missing.
func TestSubrequestsPassThroughErrorHandler(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		guard, _ := newGuard(t)
		s := setup{version: v, guard: guard, hasKey: true}
		h, headers := s.newTeam(nil, mapsNoRows).start(), s.headers()
		var w *httptest.ResponseRecorder
		for _, token := range []string{"Bearer old", "Bearer new"} {
			w = s.send(h, dropTable, append(headers, "Authorization", token)...)
		}
		if w.Code != http.StatusNoContent {
			t.Errorf("retry with a new token returned %s, want 204", icebergError(w))
		}
	})
}

// A 404 for all unknown errors must not make a failed read look like a missing table.
func TestFailedSubrequestDoesNotAuthorizeReplay(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for _, readErr := range []error{context.DeadlineExceeded, errUnknown} {
			guard, _ := newGuard(t)
			s := setup{version: v, guard: guard, hasKey: true}
			a := s.newTeam(nil, mapsAllTo(404))
			a.readErr = readErr
			h, headers := a.start(), s.headers()
			for _, want := range []int{http.StatusNoContent, http.StatusServiceUnavailable} {
				if w := s.send(h, dropTable, headers...); w.Code != want {
					t.Errorf("%v: got %s, want %d", readErr, icebergError(w), want)
				}
			}
		}
	})
}
