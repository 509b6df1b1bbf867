package bunstore_test

import (
	"database/sql"
	"log/slog"
	"strings"
	"testing"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/mysqldialect"
	"github.com/uptrace/bun/dialect/pgdialect"
	"github.com/uptrace/bun/dialect/sqlitedialect"
	"github.com/uptrace/bun/driver/pgdriver"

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
