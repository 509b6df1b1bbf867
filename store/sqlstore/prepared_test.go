package sqlstore_test

import (
	"context"
	"database/sql"
	"log/slog"
	"strings"
	"testing"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/mysqldialect"
	"github.com/uptrace/bun/dialect/pgdialect"
	"github.com/uptrace/bun/dialect/sqlitedialect"
	"github.com/uptrace/bun/driver/pgdriver"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// runStatements runs every statement of the store.
func runStatements(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	one, two := newClaim(), newClaim()
	mustReserve(t, s, one)
	for range 3 { // within a millisecond, perhaps
		if err := s.Renew(t.Context(), one.Key, one.Token, one.Lease); err != nil {
			t.Errorf("Renew: %v", err)
		}
	}
	if err := s.Finalize(t.Context(), one.Key, one.Token, successOutcome(), one.Retain); err != nil {
		t.Errorf("Finalize: %v", err)
	}
	if rec, err := s.Load(t.Context(), one.Key); err != nil || !rec.Final() {
		t.Errorf("Load: %+v, %v", rec, err)
	}
	if got, err := s.Reserve(t.Context(), newAttempt(one)); err != nil || got.Existing == nil || got.Existing.Token != one.Token {
		t.Errorf("Reserve again: %+v, %v", got, err)
	}
	if rec, err := s.Transact(t.Context(), two, emptyMutation); rec != nil || err != nil {
		t.Errorf("Transact: %v, %v", rec, err)
	}
	if rec, err := s.Transact(t.Context(), newAttempt(two), emptyMutation); err != nil || rec == nil || rec.Token != two.Token {
		t.Errorf("Transact again: %+v, %v", rec, err)
	}
}

// If a session loses its prepared statements, the store continues without them, and no call fails.
func TestPreparedStatements(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(t *testing.T, conn bun.IConn) // changes the only session
		works  bool
	}{
		"kept":      {change: func(*testing.T, bun.IConn) {}, works: true},
		"forgotten": {change: func(t *testing.T, conn bun.IConn) { mustExec(t, conn, "DEALLOCATE ALL") }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for step, call := range map[string]func(t *testing.T, s *sqlstore.Store){
				"reserve":       func(t *testing.T, s *sqlstore.Store) { mustReserve(t, s, newClaim()) },
				"runStatements": runStatements,
				"transact": func(t *testing.T, s *sqlstore.Store) {
					runs := 0
					rec, err := s.Transact(t.Context(), newClaim(), func(context.Context) (store.Outcome, store.Decision, error) {
						runs++
						return successOutcome(), store.Commit, nil
					})
					if rec != nil || err != nil || runs != 1 {
						t.Errorf("Transact: %v, %v after %d runs", rec, err, runs)
					}
				},
			} {
				s, err := sqlstore.Open(t.Context(), databases[0].newDSN(t), sqlstore.Options{
					MaxPoolSize: 1,
					Logger:      slog.New(slog.DiscardHandler),
				})
				if err != nil {
					t.Fatal(err)
				}
				defer s.Close()
				mustMigrate(t, s)
				runStatements(t, s)
				if !s.Prepared() {
					t.Fatal("the statements are not prepared")
				}
				c.change(t, s.Base())
				call(t, s)
				if s.Prepared() != c.works {
					t.Errorf("%s: prepared statements are in use: %t, want %t", step, s.Prepared(), c.works)
				}
				runStatements(t, s)
			}
		})
	}
}

// A pooler can give the connection a session that has the prepared statements already.
func TestStatementsPreparedBefore(t *testing.T) {
	t.Parallel()
	dsn := databases[0].newDSN(t)
	mustMigrate(t, open(t, dsn))
	db := openDB(t, dsn, sqlstore.Options{MaxPoolSize: 1})
	for _, preparation := range sqlstore.Preparations {
		mustExec(t, db, preparation)
	}
	s, err := sqlstore.New(db, sqlstore.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	runStatements(t, s)
}

// The store also works with the default options of the drivers.
func TestDatabaseOfBackend(t *testing.T) {
	onEach(t, func(t *testing.T, d database) {
		var db *bun.DB
		switch dsn := d.newDSN(t); d.name {
		case "postgres":
			db = bun.NewDB(sql.OpenDB(pgdriver.NewConnector(pgdriver.WithDSN(dsn))), pgdialect.New())
		case "mysql":
			sqldb, err := sql.Open("mysql", dsn)
			if err != nil {
				t.Fatal(err)
			}
			db = bun.NewDB(sqldb, mysqldialect.New())
		case "sqlite":
			sqldb, err := sql.Open("sqlite", strings.Replace(dsn, "sqlite:", "file:", 1))
			if err != nil {
				t.Fatal(err)
			}
			sqldb.SetMaxOpenConns(1)
			db = bun.NewDB(sqldb, sqlitedialect.New())
		}
		defer db.Close()
		s, err := sqlstore.New(db, sqlstore.Options{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		mustMigrate(t, s)
		runStatements(t, s)
	})
}

func TestPreparationNames(t *testing.T) {
	t.Parallel()
	for name, preparation := range sqlstore.Preparations {
		if !strings.HasPrefix(name, "onceberg_") || len(name) > 63 || !strings.HasPrefix(preparation, "PREPARE "+name+" AS ") {
			t.Errorf("%s is defined by %q", name, preparation)
		}
		if strings.Contains(preparation, "?") {
			t.Errorf("an argument of %s has no number: %q", name, preparation)
		}
	}
	if len(sqlstore.Preparations) != 5 {
		t.Errorf("%d statements are prepared, want 5", len(sqlstore.Preparations))
	}
}
