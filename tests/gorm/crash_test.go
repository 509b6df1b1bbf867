package gorm_test

import (
	"bufio"
	"context"
	"database/sql"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/labstack/echo/v4"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	catalog "github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/bunguard"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/store/bunstore"
	"github.com/onceberg/onceberg/store/sqlstore/pgxtx"
)

// Every fault strikes after the handler has committed its own transaction.
const (
	failure             = "failure"
	crashInFunction     = "crash in the function"
	crashBeforeResponse = "crash before the response"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 5 && os.Args[1] == "serve" {
		serve(os.Args[2], os.Args[3], os.Args[4])
		return
	}
	os.Exit(testdb.Main(m).Run())
}

// libraries maps each database library to a constructor. It returns the guard's pool and a mutation
// that inserts one row per call.
var libraries = map[string]func(dsn string) (*sql.DB, func(context.Context) error){
	"GORM": func(dsn string) (*sql.DB, func(context.Context) error) {
		pool := must(sql.Open("pgx", dsn))
		orm := must(gorm.Open(postgres.New(postgres.Config{Conn: bunstore.Join(pool)})))
		return pool, func(ctx context.Context) error {
			return orm.WithContext(ctx).Transaction(func(tx *gorm.DB) error { return add(tx, "a") })
		}
	},
	"pgx": func(dsn string) (*sql.DB, func(context.Context) error) {
		pool := must(pgxpool.New(context.Background(), dsn))
		joined := pgxtx.Join(pool)
		return stdlib.OpenDBFromPool(pool), func(ctx context.Context) error {
			return pgx.BeginFunc(ctx, joined, func(tx pgx.Tx) error {
				_, err := tx.Exec(ctx, "INSERT INTO events (text) VALUES ('a')")
				return err
			})
		}
	},
}

// serve starts a server, prints its URL, and runs until standard input is closed.
func serve(library, dsn, fault string) {
	pool, change := libraries[library](dsn)
	guard, _, err := bunguard.New(context.Background(), bun.NewDB(pool, pgdialect.New()), runtime.Config{Mode: runtime.ModeTransactional})
	if err != nil {
		panic(err)
	}
	create := func(ctx context.Context, in catalog.CreateNamespaceInput) (*catalog.CreateNamespaceResponse, error) {
		if err := change(ctx); err != nil {
			return nil, runtime.Errorf(http.StatusBadRequest, "", "%v", err) // unlike any planned fault
		}
		switch fault {
		case failure:
			return nil, errPlanned
		case crashInFunction:
			os.Exit(1)
		}
		return &catalog.CreateNamespaceResponse{Namespace: in.Body.Namespace}, nil
	}
	e := echo.New()
	echov4.Mount(e, e.Group(""), catalog.Routes(catalog.API{CreateNamespace: create}, guard))
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fault == crashBeforeResponse {
			w = crashingWriter{w}
		}
		e.ServeHTTP(w, r)
	}))
	fmt.Fprintln(os.Stdout, node.URL)
	io.Copy(io.Discard, os.Stdin)
}

type crashingWriter struct{ http.ResponseWriter }

func (crashingWriter) WriteHeader(int) { os.Exit(1) }

// startNode runs serve in a subprocess until the test ends, and returns its URL.
func startNode(t *testing.T, library, dsn, fault string) string {
	node := exec.CommandContext(t.Context(), must(os.Executable()), "serve", library, dsn, fault)
	node.Stderr = t.Output()
	must(node.StdinPipe())
	output := bufio.NewScanner(must(node.StdoutPipe()))
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Wait() })
	if !output.Scan() {
		t.Fatal("the server did not start")
	}
	return output.Text()
}

// post always sends the same request with the same key. It returns status 0 if there is no
// response.
func post(url string) (status int, isReplayed bool) {
	r := must(http.NewRequest("POST", url+"/v1/namespaces", strings.NewReader(`{"namespace":["a"]}`)))
	r.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {"01890a5d-ac96-774b-bcce-b302099a8057"}}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, false
	}
	defer response.Body.Close()
	return response.StatusCode, response.Header.Get("Idempotency-Replayed") == "true"
}

func wantEvents(t *testing.T, pool *sql.DB, want int) {
	t.Helper()
	var n int
	if err := pool.QueryRow("SELECT count(*) FROM events").Scan(&n); err != nil || n != want {
		t.Errorf("%d events, error %v, want %d", n, err, want)
	}
}

func TestOneKeyChangesDataOnce(t *testing.T) {
	t.Parallel()
	for library := range libraries {
		for fault, first := range map[string]struct{ status, events int }{failure: {500, 0}, crashInFunction: {0, 0}, crashBeforeResponse: {0, 1}} {
			t.Run(library+"/"+fault, func(t *testing.T) {
				t.Parallel()
				dsn := testdb.Postgres(t).Database(t)
				pool := must(sql.Open("pgx", dsn))
				defer pool.Close()
				must(pool.Exec("CREATE TABLE events (id SERIAL, text TEXT)"))

				status, isReplayed := post(startNode(t, library, dsn, fault))
				if status != first.status {
					t.Errorf("first attempt returned %d, want %d", status, first.status)
				}
				wantEvents(t, pool, first.events)

				healthy := startNode(t, library, dsn, "none")
				testkit.Wait(t, "a free key", func() bool {
					status, isReplayed = post(healthy)
					return status != 503 && status != 409
				})
				if status != 200 || isReplayed != (first.events == 1) {
					t.Errorf("retry returned %d with replayed = %t, want 200 and %t", status, isReplayed, first.events == 1)
				}
				wantEvents(t, pool, 1)
			})
		}
	}
}
