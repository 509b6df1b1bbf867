package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"
	"github.com/labstack/echo/v4"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/bunguard"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

// node serves the catalog with a guard in one mode, and can pause a request between its reads and
// its write.
type node struct {
	e        *echo.Echo
	db       *bun.DB
	token    string
	sendsKey bool
}

// newNodes returns a node for each mode. They share the catalog's database and files, and the
// two-phase guard keeps its records elsewhere.
func newNodes(t *testing.T) (transactional, twoPhase node) {
	t.Helper()
	_, db := newTestApp(t, false)
	db = db.WithQueryHook(writeHook{})
	files, err := metadata.OpenWarehouse([]string{t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	serve := func(guard *runtime.Guard, closeGuard func() error, err error) node {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { closeGuard() })
		e, group := newApp(db, secret)
		mountAPI(e, group, db, files, guard)
		return node{e: e, db: db, token: tokenOf(t, "ana")}
	}
	keys := "sqlite:" + filepath.Join(t.TempDir(), "keys.db") + "?_pragma=synchronous(OFF)"
	transactional = serve(bunguard.New(t.Context(), db, runtime.Config{Mode: runtime.ModeTransactional}))
	twoPhase = serve(sqlguard.Open(t.Context(), keys, runtime.Config{}))
	return transactional, twoPhase
}

// writeHook calls the function in a request's context before each write to the catalog's rows.
type writeHook struct{}

var catalogWrite = regexp.MustCompile(`^(INSERT INTO|UPDATE|DELETE FROM) "(tables|namespaces)"`)

func (writeHook) BeforeQuery(ctx context.Context, event *bun.QueryEvent) context.Context {
	if beforeWrite, ok := ctx.Value(writeHook{}).(func()); ok && catalogWrite.MatchString(event.Query) {
		beforeWrite()
	}
	return ctx
}

func (writeHook) AfterQuery(context.Context, *bun.QueryEvent) {}

// send sends a request such as "POST /namespaces BODY". beforeWrite may be nil.
func (n node) send(request string, beforeWrite func()) *httptest.ResponseRecorder {
	ctx := context.Background()
	if beforeWrite != nil {
		ctx = context.WithValue(ctx, writeHook{}, beforeWrite)
	}
	parts := append(strings.SplitN(request, " ", 3), "")
	r := httptest.NewRequestWithContext(ctx, parts[0], "/api/v1"+parts[1], strings.NewReader(parts[2]))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", "Bearer "+n.token)
	if n.sendsKey && r.Method != http.MethodGet {
		r.Header.Set("Idempotency-Key", uuid.Must(uuid.NewV7()).String())
	}
	w := httptest.NewRecorder()
	n.e.ServeHTTP(w, r)
	return w
}

// reset leaves the empty namespace b, and the namespace a with the empty table t.
func (n node) reset(t *testing.T) {
	t.Helper()
	if _, err := n.db.ExecContext(t.Context(), "DELETE FROM tables; DELETE FROM namespaces"); err != nil {
		t.Fatal(err)
	}
	for _, request := range []string{`POST /namespaces {"namespace":["a"]}`, `POST /namespaces {"namespace":["b"]}`, create("a", "t")} {
		if w := n.send(request, nil); w.Code != http.StatusOK {
			t.Fatalf("%s returned %s, want 200", request, describe(w))
		}
	}
}

// pause starts a request and stops it just before its first write. resume returns its status.
func (n node) pause(t *testing.T, request string) (resume func() int) {
	t.Helper()
	paused, resumed, response := make(chan struct{}), make(chan struct{}), make(chan *httptest.ResponseRecorder, 1)
	go func() {
		response <- n.send(request, sync.OnceFunc(func() {
			close(paused)
			select {
			case <-resumed:
			case <-t.Context().Done():
			}
		}))
	}()
	select {
	case <-paused:
	case w := <-response:
		t.Fatalf("%s ended without a write: %s", request, describe(w))
	}
	return func() int {
		close(resumed)
		return (<-response).Code
	}
}

// race pauses first before its write until the other requests have all finished, or one of them
// waits for a lock. It returns the statuses, beginning with that of first.
func (n node) race(t *testing.T, first string, others []string) []int {
	t.Helper()
	resume := n.pause(t, first)
	finished := make(chan []int, 1)
	go func() {
		var statuses []int
		for _, request := range others {
			statuses = append(statuses, n.send(request, nil).Code)
		}
		finished <- statuses
	}()
	testkit.Wait(t, "the other requests finish or wait for a lock", func() bool { return len(finished) > 0 || n.hasBlockedQuery(t) })
	status := resume()
	return append([]int{status}, <-finished...)
}

func (n node) hasBlockedQuery(t *testing.T) (blocked bool) {
	t.Helper()
	const query = `SELECT count(*) > 0 FROM pg_stat_activity
		WHERE datname = current_database() AND wait_event IN ('transactionid', 'tuple')`
	if err := n.db.NewRaw(query).Scan(t.Context(), &blocked); err != nil {
		t.Fatal(err)
	}
	return blocked
}
