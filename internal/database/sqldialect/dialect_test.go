package sqldialect_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/uptrace/bun/driver/pgdriver"
	"go.uber.org/goleak"
	_ "modernc.org/sqlite"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testdb.Main(m)) }

// properties lists the dialect's predicates that match err once it has been wrapped.
func properties(d *sqldialect.Dialect, err error) string {
	if err != nil {
		err = fmt.Errorf("commit: %w", err)
	}
	var is []string
	for name, holds := range map[string]bool{
		"transient": d.IsTransient(err), "missing table": d.IsMissingTable(err), "too large": d.IsTooLarge(err),
		"unprepared": d.IsUnprepared(err), "lost": d.IsConnectionLost(err), "rolled back": d.IsRolledBack(err),
		"unavailable": d.IsUnavailable(err),
	} {
		if holds {
			is = append(is, name)
		}
	}
	slices.Sort(is)
	return strings.Join(is, ", ")
}

// The server raises each error, so that the test sees what the driver returns.
func TestPostgres(t *testing.T) {
	t.Parallel()
	db := sql.OpenDB(pgdriver.NewConnector(pgdriver.WithDSN(testdb.Postgres(t).Database(t))))
	t.Cleanup(func() { db.Close() })
	for code, want := range map[string]string{
		"40001": "rolled back, transient",
		"40P01": "rolled back, transient",
		"57P01": "lost, unavailable",
		"57P02": "lost, unavailable",
		"08003": "lost, unavailable",
		"08006": "lost, unavailable",
		"40003": "",
		"08007": "unavailable",
		"08P01": "unavailable",
		"55P03": "unavailable",
		"57014": "unavailable",
		"53200": "unavailable",
		"23505": "rolled back",
		"42P01": "missing table",
		"26000": "unprepared",
		"42P05": "unprepared",
		"0A000": "unprepared",
		"22012": "",
		"53100": "unavailable",
		"25006": "unavailable",
		"57P03": "unavailable",
		"28P01": "unavailable",
	} {
		_, err := db.ExecContext(t.Context(), "DO $$ BEGIN RAISE EXCEPTION 'x' USING ERRCODE = '"+code+"'; END $$")
		if err == nil {
			t.Fatalf("%s was not raised", code)
		}
		if got := properties(sqldialect.Postgres, err); got != want {
			t.Errorf("%s: %q, want %q", code, got, want)
		}
	}
}

func TestMySQL(t *testing.T) {
	t.Parallel()
	for number, want := range map[uint16]string{
		1213: "transient",
		1205: "transient",
		1020: "transient",
		1053: "lost, unavailable",
		1927: "lost, unavailable",
		1146: "missing table",
		1153: "too large",
		1062: "",
		1021: "unavailable",
		1114: "unavailable",
		1040: "unavailable",
		1045: "unavailable",
		1047: "unavailable",
		1203: "unavailable",
		1226: "unavailable",
		1290: "unavailable",
	} {
		if got := properties(sqldialect.MySQL, &mysql.MySQLError{Number: number}); got != want {
			t.Errorf("%d: %q, want %q", number, got, want)
		}
	}
	if got := properties(sqldialect.MySQL, mysql.ErrPktTooLarge); got != "too large" {
		t.Errorf("ErrPktTooLarge: %q", got)
	}
}

// coded mimics an error from modernc.org/sqlite.
type coded int

func (coded) Error() string { return "database error" }
func (c coded) Code() int   { return int(c) }

func TestSQLite(t *testing.T) {
	t.Parallel()
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	db.SetMaxOpenConns(1) // each connection has its own database
	_, missing := db.ExecContext(t.Context(), "DELETE FROM nowhere")
	_, full := db.ExecContext(t.Context(), "PRAGMA max_page_count = 2; CREATE TABLE t (x); INSERT INTO t VALUES (zeroblob(100000))")
	for _, test := range []struct {
		err  error
		want string
	}{
		{missing, "missing table"},
		{full, "unavailable"},
		{coded(5), "rolled back, transient"},
		{coded(5 | 2<<8), "rolled back, transient"}, // SQLITE_BUSY_SNAPSHOT
		{coded(6), "rolled back, transient"},
		{coded(19), "rolled back"},
		{errors.New("near \"SELEC\": syntax error"), ""},
	} {
		if got := properties(sqldialect.SQLite, test.err); got != test.want {
			t.Errorf("%v: %q, want %q", test.err, got, test.want)
		}
	}
}

// Driver and network errors are classified the same way for every database.
func TestDriverErrors(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		err  error
		want string
	}{
		{nil, ""},
		{errors.New("the backend's own"), ""},
		{driver.ErrBadConn, "lost, unavailable"},
		{mysql.ErrInvalidConn, "lost, unavailable"},
		{pgconn.ErrConnClosed, "lost, unavailable"},
		{pgx.ErrTxCommitRollback, "rolled back"},
		{io.EOF, "lost, unavailable"},
		{io.ErrUnexpectedEOF, "lost, unavailable"},
		{&net.OpError{Op: "read", Err: syscall.ECONNRESET}, "lost, unavailable"},
		{&net.OpError{Op: "write", Err: syscall.EPIPE}, "lost, unavailable"},
		{&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, "unavailable"},
		{&net.OpError{Op: "write", Err: syscall.Errno(10053)}, "lost, unavailable"}, // WSAECONNABORTED
		{&net.OpError{Op: "read", Err: syscall.Errno(10054)}, "lost, unavailable"},  // WSAECONNRESET
		{&net.OpError{Op: "dial", Err: syscall.Errno(10061)}, "unavailable"},        // WSAECONNREFUSED
		{sql.ErrTxDone, ""},
		{context.Canceled, ""},
		{context.DeadlineExceeded, ""},
	} {
		for name, f := range map[string]*sqldialect.Dialect{
			"postgres": sqldialect.Postgres, "mysql": sqldialect.MySQL, "sqlite": sqldialect.SQLite,
		} {
			if got := properties(f, test.err); got != test.want {
				t.Errorf("%s: %v: %q, want %q", name, test.err, got, test.want)
			}
		}
	}
}

func TestRetry(t *testing.T) {
	t.Parallel()
	failure := errors.New("failure")
	retryable := func(err error) bool { return errors.Is(err, failure) }
	for name, test := range map[string]struct {
		errs []error // of the calls; the last one repeats
		want error
		runs int
	}{
		"success":         {[]error{nil}, nil, 1},
		"late success":    {[]error{failure, failure, nil}, nil, 3},
		"not retryable":   {[]error{failure, io.EOF}, io.EOF, 2},
		"never a success": {[]error{failure}, failure, 10},
	} {
		runs := 0
		err := sqldialect.Retry(t.Context(), retryable, func() error {
			runs++
			return test.errs[min(runs, len(test.errs))-1]
		})
		if !errors.Is(err, test.want) || runs != test.runs {
			t.Errorf("%s: %v after %d runs, want %v after %d", name, err, runs, test.want, test.runs)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	runs := 0
	err := sqldialect.Retry(ctx, retryable, func() error {
		runs++
		cancel()
		return failure
	})
	if !errors.Is(err, failure) || runs != 1 {
		t.Errorf("after the end of the context: %v after %d runs", err, runs)
	}
}

func TestCancelDoesNotProveRollback(t *testing.T) {
	t.Parallel()
	db := sql.OpenDB(pgdriver.NewConnector(pgdriver.WithDSN(testdb.Postgres(t).Database(t))))
	t.Cleanup(func() { db.Close() })
	for cause, want := range map[string]bool{"SET LOCAL statement_timeout = 1": true, "SELECT pg_cancel_backend(pg_backend_pid())": false} {
		_, err := db.ExecContext(t.Context(), cause+"; SELECT pg_sleep(5)")
		if !sqldialect.Postgres.ReportsOutage(err) || sqldialect.Postgres.IsRefused(err) != want {
			t.Errorf("%s: %v, want IsRefused to be %t", cause, err, want)
		}
	}
}
