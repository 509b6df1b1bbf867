package migration_test

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/uptrace/bun"
	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/internal/database/migration"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testdb.Main(m)) }

var errNotMigrated = errors.New("not migrated")

// newMigrations returns migrations that fail if they run twice.
func newMigrations() *migration.Set {
	files := fstest.MapFS{}
	for _, database := range []string{"postgres", "mysql", "sqlite"} {
		dir := "migrations/" + database + "/"
		files[dir+"0001_a.tx.up.sql"] = &fstest.MapFile{Data: []byte("CREATE TABLE once (a INT);\n")}
		files[dir+"0002_b.tx.up.sql"] = &fstest.MapFile{Data: []byte(
			"ALTER TABLE once ADD COLUMN b INT;\n--bun:split\nALTER TABLE once ADD COLUMN c INT;\n")}
	}
	return &migration.Set{Component: "part", Prefix: "once", Files: files, ErrNotMigrated: errNotMigrated}
}

// dsns maps each kind of database to a function that creates an empty one and returns its DSN.
var dsns = map[string]func(*testing.T) string{
	"sqlite":   func(t *testing.T) string { return "sqlite:" + filepath.Join(t.TempDir(), "once.db") },
	"postgres": func(t *testing.T) string { return testdb.Postgres(t).Database(t) },
	"mysql":    func(t *testing.T) string { return testdb.MySQL(t).Database(t) },
}

func open(t *testing.T, dsn string) *bun.DB {
	t.Helper()
	db, err := sqlstore.OpenDB(t.Context(), dsn, sqlstore.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// Eight nodes migrate at the same time, and each migration runs once.
func TestConcurrentMigrations(t *testing.T) {
	t.Parallel()
	for name, dsn := range dsns {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, set := dsn(t), newMigrations()
			first := open(t, at)
			if err := set.CheckMigrations(t.Context(), first); !errors.Is(err, errNotMigrated) {
				t.Errorf("CheckMigrations of an empty database: %v", err)
			}
			var nodes sync.WaitGroup
			for range 8 {
				db := open(t, at)
				nodes.Go(func() {
					if err := set.Migrate(t.Context(), db); err != nil {
						t.Error(err)
					}
					if err := set.CheckMigrations(t.Context(), db); err != nil {
						t.Errorf("CheckMigrations after Migrate: %v", err)
					}
				})
			}
			nodes.Wait()
			if _, err := first.ExecContext(t.Context(), "INSERT INTO once (a, b, c) VALUES (1, 2, 3)"); err != nil {
				t.Error(err)
			}
		})
	}
}

// A printed script gives up while a backup reads a table. It then records nothing, also if the client continues after the error.
func TestPrintedScriptTimesOutDuringBackup(t *testing.T) {
	t.Parallel()
	db, set := open(t, dsns["postgres"](t)), newMigrations()
	var script strings.Builder
	if err := set.Print(&script, "postgres"); err != nil {
		t.Fatal(err)
	}
	first, second, _ := strings.Cut(script.String(), "-- 0002")
	run := func(text string) (failures error) {
		admin, err := db.Conn(t.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		for statement := range strings.SplitSeq(strings.TrimSpace(text), ";\n") {
			_, err := admin.ExecContext(t.Context(), statement)
			failures = errors.Join(failures, err)
		}
		return failures
	}
	backup, err := db.BeginTx(t.Context(), nil)
	if err := errors.Join(err, run(first)); err != nil {
		t.Fatal(err)
	}
	if _, err := backup.ExecContext(t.Context(), "LOCK TABLE once IN ACCESS SHARE MODE"); err != nil {
		t.Fatal(err)
	}
	if err := run("SET lock_timeout = 0;\n-- " + second); err == nil || !strings.Contains(err.Error(), "lock timeout") {
		t.Errorf("beside the backup: %v", err)
	}
	if err := set.CheckMigrations(t.Context(), db); !errors.Is(err, errNotMigrated) {
		t.Errorf("after the failure: %v", err)
	}
	if err := errors.Join(backup.Rollback(), run("-- "+second), set.CheckMigrations(t.Context(), db)); err != nil {
		t.Errorf("after the backup: %v", err)
	}
	if err := run("-- " + second); err != nil {
		t.Errorf("on a database that has the migration: %v", err)
	}
}

// replica is a bun resolver that sends every query to another database.
type replica struct{ *bun.DB }

func (r replica) ResolveConn(context.Context, bun.Query) bun.IConn { return r.DB.DB }

// queryLog is a bun hook that collects statements.
type queryLog struct{ strings.Builder }

func (*queryLog) BeforeQuery(ctx context.Context, _ *bun.QueryEvent) context.Context { return ctx }

func (l *queryLog) AfterQuery(_ context.Context, event *bun.QueryEvent) { l.WriteString(event.Query) }

func TestMigrationsBypassReplicaButNotHooks(t *testing.T) {
	t.Parallel()
	for name, dsn := range dsns {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			primary := open(t, dsn(t))
			lagging := replica{open(t, dsn(t))}
			var log queryLog
			db := bun.NewDB(primary.DB, primary.Dialect(), bun.WithConnResolver(lagging)).WithQueryHook(&log)
			set := newMigrations()
			if err := errors.Join(set.Migrate(t.Context(), db), set.CheckMigrations(t.Context(), db)); err != nil {
				t.Error(err)
			}
			if !strings.Contains(log.String(), "ALTER TABLE once") {
				t.Errorf("the query hook saw %q, want the migrations' statements", &log)
			}
		})
	}
}
