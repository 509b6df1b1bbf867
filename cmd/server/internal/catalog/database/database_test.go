package database_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/uptrace/bun"
	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testdb.Main(m)) }

// dsns maps each kind of database to a function that creates an empty one and returns its DSN.
var dsns = map[string]func(*testing.T) string{
	"sqlite":   func(t *testing.T) string { return "sqlite:" + filepath.Join(t.TempDir(), "catalog.db") },
	"postgres": func(t *testing.T) string { return testdb.Postgres(t).Database(t) },
	"mysql":    func(t *testing.T) string { return testdb.MySQL(t).Database(t) },
}

func open(t *testing.T, dsn string) *bun.DB {
	t.Helper()
	db, err := sqlstore.OpenDB(t.Context(), dsn, sqlstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// onEach runs a test on a migrated database of each kind.
func onEach(t *testing.T, test func(t *testing.T, d *database.DB)) {
	t.Parallel()
	kinds := maps.Clone(dsns)
	kinds["postgres-sql-ascii"] = func(t *testing.T) string { return testdb.Postgres(t).EncodedDatabase(t, "SQL_ASCII") }
	kinds["mysql-binary"] = func(t *testing.T) string { return dsns["mysql"](t) + "?charset=binary" }
	kinds["mysql-latin1"] = func(t *testing.T) string { return dsns["mysql"](t) + "?charset=latin1" }
	for name, dsn := range kinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := open(t, dsn(t))
			if err := database.Migrate(t.Context(), db); err != nil {
				t.Fatal(err)
			}
			d, err := database.New(database.Config{DB: db})
			if err != nil {
				t.Fatal(err)
			}
			test(t, d)
		})
	}
}

func write(t *testing.T, d *database.DB, do func(ctx context.Context, tx *database.Tx) error) {
	t.Helper()
	if err := d.Write(t.Context(), func(tx *database.Tx) error { return do(t.Context(), tx) }); err != nil {
		t.Fatal(err)
	}
}

func TestPrintMigrations(t *testing.T) {
	t.Parallel()
	for name, dsn := range dsns {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := open(t, dsn(t))
			if err := database.CheckMigrations(t.Context(), db); !errors.Is(err, database.ErrNotMigrated) {
				t.Errorf("CheckMigrations on an empty database = %v, want ErrNotMigrated", err)
			}
			var script strings.Builder
			if err := database.PrintMigrations(&script, name); err != nil {
				t.Fatal(err)
			}
			for statement := range strings.SplitSeq(script.String(), ";\n") {
				if strings.TrimSpace(statement) == "" {
					continue
				}
				if _, err := db.ExecContext(t.Context(), statement); err != nil {
					t.Fatalf("execute %s: %v", statement, err)
				}
			}
			if err := database.CheckMigrations(t.Context(), db); err != nil {
				t.Error(err)
			}
		})
	}
	if err := database.PrintMigrations(new(strings.Builder), "oracle"); err == nil {
		t.Error("PrintMigrations accepted an unknown database")
	}
}

// Names that differ only by case, accents or trailing spaces are different, and names are sorted by their bytes.
func TestNames(t *testing.T) {
	onEach(t, func(t *testing.T, d *database.DB) {
		names := []string{"a", "A", "a ", "ä", "a\u0308", "a\\b", "a'b", "a%", "a_", "😀", "ß", "ss", "?", "?0", "a\tb"}
		slices.Sort(names)
		write(t, d, func(ctx context.Context, tx *database.Tx) error {
			for _, name := range names {
				if created, err := tx.CreateNamespace(ctx, []string{name}, map[string]string{"is": name}); err != nil || !created {
					return fmt.Errorf("CreateNamespace(%q) = %v, %w; want true", name, created, err)
				}
				if created, err := tx.CreateNamespace(ctx, []string{name}, nil); err != nil || created {
					return fmt.Errorf("%q again: %v, %w", name, created, err)
				}
			}
			return nil
		})
		got, err := d.Read().Children(t.Context(), nil, "", 0)
		if err != nil || !cmp.Equal(got, names) {
			t.Errorf("listed names = %q, %v, want %q", got, err, names)
		}
		for _, name := range names {
			n, err := d.Read().Namespace(t.Context(), []string{name}, database.Unlocked)
			if err != nil || n == nil || n.Properties["is"] != name {
				t.Fatalf("Namespace(%q) = %+v, %v, want the namespace with that exact name", name, n, err)
			}
		}
		write(t, d, func(ctx context.Context, tx *database.Tx) error {
			n, err := tx.Namespace(ctx, []string{"a"}, database.Shared)
			if err != nil {
				return err
			}
			for _, name := range names {
				e := &database.Entry{NamespaceID: n.ID, Name: name, Kind: database.Table, MetadataLocation: "file:/" + name, UUID: name}
				if inserted, err := tx.Insert(ctx, e); err != nil || !inserted {
					return fmt.Errorf("Insert(%q) = %v, %w; want true", name, inserted, err)
				}
				e.Kind = database.View
				if inserted, err := tx.Insert(ctx, e); err != nil || inserted {
					return fmt.Errorf("a view with the name of table %q: %v, %w", name, inserted, err)
				}
				found, err := tx.Entry(ctx, []string{"a"}, name, database.Exclusive)
				if err != nil || found == nil || found.Name != name || found.MetadataLocation != "file:/"+name {
					return fmt.Errorf("Entry(%q) = %+v, %w; want the inserted entry", name, found, err)
				}
			}
			got, err := tx.EntryNames(ctx, n, database.Table, "", 0)
			if err != nil || !cmp.Equal(got, names) {
				return fmt.Errorf("EntryNames = %q, %w; want the inserted names", got, err)
			}
			return nil
		})
	})
}

// Lookups below a directory match its name exactly, whether the database counts bytes or characters.
func TestEntriesBelowDirectory(t *testing.T) {
	onEach(t, func(t *testing.T, d *database.DB) {
		names := []string{"a", "A", "ä", "ää", "无", "😀", "%", "_", "?0", "a'b", `a\b`}
		write(t, d, func(ctx context.Context, tx *database.Tx) error {
			if _, err := tx.CreateNamespace(ctx, []string{"a"}, nil); err != nil {
				return err
			}
			n, err := tx.Namespace(ctx, []string{"a"}, database.Shared)
			if err != nil {
				return err
			}
			for _, name := range names {
				e := &database.Entry{NamespaceID: n.ID, Name: name, Kind: database.Table, Folders: database.Folders{
					Location: "/now/" + name + "/table", Metadata: "/metadata/" + name + "/table",
				}}
				if _, err := tx.Insert(ctx, e); err != nil {
					return err
				}
				if err := tx.AddEarlierLocation(ctx, e, "/earlier/"+name+"/table"); err != nil {
					return err
				}
			}
			return nil
		})
		ctx, r := t.Context(), d.Read()
		for _, name := range names {
			entries, err := r.EntriesInFolders(ctx, []string{"/other"}, "/now/"+name)
			if err != nil || len(entries) != 1 || entries[0].Name != name {
				t.Errorf("found %d entries below %q (error %v), want only the table of that name", len(entries), name, err)
			}
		}
	})
}

// One of eight concurrent calls of Swap succeeds.
func TestSwap(t *testing.T) {
	onEach(t, func(t *testing.T, d *database.DB) {
		e := &database.Entry{Name: "t", Kind: database.Table, MetadataLocation: "0", UUID: "u"}
		write(t, d, func(ctx context.Context, tx *database.Tx) error {
			if _, err := tx.CreateNamespace(ctx, []string{"a"}, nil); err != nil {
				return err
			}
			n, err := tx.Namespace(ctx, []string{"a"}, database.Shared)
			if err != nil {
				return err
			}
			e.NamespaceID = n.ID
			_, err = tx.Insert(ctx, e)
			return err
		})
		var wg sync.WaitGroup
		var swaps atomic.Int32
		for i := range 8 {
			wg.Go(func() {
				err := d.Write(t.Context(), func(tx *database.Tx) error {
					swapped, err := tx.Swap(t.Context(), e, fmt.Sprint(i+1), "u")
					if swapped {
						swaps.Add(1)
					}
					return err
				})
				if err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		now, err := d.Read().EntryByID(t.Context(), e.ID)
		if swaps.Load() != 1 || err != nil || now.Version != 2 || now.MetadataLocation == "0" {
			t.Errorf("%d swaps, entry %+v, error %v, want one swap", swaps.Load(), now, err)
		}
	})
}

// A scheduled deletion is announced, and can be postponed and removed.
func TestDeletions(t *testing.T) {
	onEach(t, func(t *testing.T, d *database.DB) {
		ctx, now := t.Context(), time.UnixMilli(1_000_000)
		write(t, d, func(ctx context.Context, tx *database.Tx) error {
			return tx.ScheduleDeletion(ctx, database.DeleteTable, "file:/x", now)
		})
		select {
		case <-d.DeletionsScheduled():
		case <-time.After(time.Minute):
			t.Error("timed out waiting for the notification of a scheduled deletion")
		}
		first, err := d.Deletions(ctx)
		if err != nil || len(first) != 1 || first[0].Location != "file:/x" || first[0].Kind != database.DeleteTable {
			t.Fatalf("Deletions = %+v, %v, want the table deletion for file:/x", first, err)
		}
		later := now.Add(time.Hour)
		if err := d.PostponeDeletion(ctx, first[0], later); err != nil {
			t.Error(err)
		}
		if postponed, err := d.Deletions(ctx); err != nil || len(postponed) != 1 || postponed[0].DueAt != later.UnixMilli() {
			t.Errorf("Deletions after PostponeDeletion = %+v, %v, want one that is due an hour later", postponed, err)
		}
		if err := d.RemoveDeletion(ctx, first[0]); err != nil {
			t.Error(err)
		}
		if rest, err := d.Deletions(ctx); err != nil || len(rest) != 0 {
			t.Errorf("Deletions after RemoveDeletion = %+v, %v, want none", rest, err)
		}
	})
}

// Every failure to open a connection is an outage, whatever its code is.
func TestRefusedConnection(t *testing.T) {
	t.Parallel()
	for name, dsn := range dsns {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at := dsn(t)
			pool := open(t, at)
			db, err := database.New(database.Config{DB: pool})
			if err != nil {
				t.Fatal(err)
			}
			var current string
			switch name {
			case "mysql": // the code is 1049
				err = pool.QueryRowContext(t.Context(), "SELECT DATABASE()").Scan(&current)
				if err == nil {
					_, err = pool.ExecContext(t.Context(), "DROP DATABASE ?", bun.Ident(current))
				}
			case "postgres": // the code is 55000
				err = pool.QueryRowContext(t.Context(), "SELECT current_database()").Scan(&current)
				if err == nil {
					_, err = open(t, dsn(t)).ExecContext(t.Context(), "ALTER DATABASE ? ALLOW_CONNECTIONS false", bun.Ident(current))
				}
			default: // the pool for reads has no connection yet
				err = os.RemoveAll(filepath.Dir(strings.TrimPrefix(at, "sqlite:")))
			}
			if err != nil {
				t.Fatal(err)
			}
			pool.SetMaxIdleConns(0)
			if _, err := db.Read().EntryByID(t.Context(), "id"); !errors.Is(err, database.ErrUnreachable) {
				t.Errorf("EntryByID = %v, want ErrUnreachable", err)
			}
		})
	}
}
