package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/bunstore"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// notebook is a store whose database has a table of notes.
type notebook struct {
	*sqlstore.Store
	kind   string
	dsn    string
	joined *sql.DB
}

// onEachNotebook runs a test on each database, and with each PostgreSQL driver.
func onEachNotebook(t *testing.T, test func(t *testing.T, n notebook)) {
	all := slices.Clone(databases)
	for _, name := range []string{"pgdriver", "pq", "pgxpool-cache_statement", "OpenDB-pgx"} {
		all = append(all, driverNamed(name))
	}
	onEachNotebookOf(t, all, test)
}

func onEachNotebookOf(t *testing.T, all []database, test func(t *testing.T, n notebook)) {
	onEachOf(t, all, func(t *testing.T, d database) {
		dsn := d.newDSN(t)
		s := d.open(t, dsn)
		mustMigrate(t, s)
		mustExec(t, s.Base(), "CREATE TABLE notes (note VARCHAR(20) PRIMARY KEY)")
		joined := bunstore.Join(s.Base().DB)
		defer joined.Close()
		test(t, notebook{s, d.name, dsn, joined})
	})
}

func addNote(ctx context.Context, conn bun.IConn, note string) error {
	_, err := conn.ExecContext(ctx, "INSERT INTO notes VALUES ('"+note+"')")
	return err
}

// wantNotes checks the committed notes, and deletes them.
func (n notebook) wantNotes(t *testing.T, want string) {
	t.Helper()
	var notes []string
	err := n.Base().NewRaw("SELECT note FROM notes ORDER BY note").Scan(t.Context(), &notes)
	if err != nil || strings.Join(notes, "") != want {
		t.Errorf("notes = %q, %v; want %q", notes, err, want)
	}
	mustExec(t, n.Base(), "DELETE FROM notes")
}

// checkJoins checks that change leaves the same notes with and without a key, and none after a
// rollback.
func (n notebook) checkJoins(t *testing.T, want string, change func(context.Context) error) {
	t.Helper()
	for decision, notes := range map[store.Decision]string{store.Commit: want, store.Abort: ""} {
		_, err := n.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
			return successOutcome(), decision, change(ctx)
		})
		if err != nil {
			t.Errorf("Transact() failed: %v", err)
		}
		n.wantNotes(t, notes)
	}
	if err := n.RunInTransaction(t.Context(), change); err != nil {
		t.Errorf("RunInTransaction() failed: %v", err)
	}
	n.wantNotes(t, want)
}

type ownTx interface {
	bun.IConn
	Commit() error
	Rollback() error
}

func wantTxDone(err error) error {
	if errors.Is(err, sql.ErrTxDone) {
		return nil
	}
	return errors.Join(errors.New("want sql.ErrTxDone"), err)
}

// ownTxEndings lists the ways to end a transaction that has added the note "b". cancel cancels the
// context passed to its BeginTx.
var ownTxEndings = map[string]struct {
	want string
	end  func(ctx context.Context, tx ownTx, cancel func()) error
}{
	"rollback after commit": {"abc", func(_ context.Context, tx ownTx, _ func()) error {
		return errors.Join(tx.Commit(), wantTxDone(tx.Rollback()), wantTxDone(tx.Commit()))
	}},
	"commit after rollback": {"ac", func(_ context.Context, tx ownTx, _ func()) error {
		return errors.Join(tx.Rollback(), wantTxDone(tx.Commit()))
	}},
	"rollback after an error": {"ac", func(ctx context.Context, tx ownTx, _ func()) error {
		addNote(ctx, tx, "b")
		return tx.Rollback()
	}},
	"rollback after cancel": {"ac", func(_ context.Context, tx ownTx, cancel func()) error {
		cancel()
		tx.Rollback()
		return nil
	}},
	"commit after cancel": {"ac", func(_ context.Context, tx ownTx, cancel func()) error {
		cancel()
		if tx.Commit() == nil {
			return errors.New("the commit has no error")
		}
		return nil
	}},
}

func TestHandlerTransactionJoins(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		joinedBun := bun.NewDB(n.joined, n.Base().Dialect())
		for library, begin := range map[string]func(context.Context) (ownTx, error){
			"bun":         func(ctx context.Context) (ownTx, error) { return bunstore.DB(ctx, n.Base()).BeginTx(ctx, nil) },
			"bun on Join": func(ctx context.Context) (ownTx, error) { return joinedBun.BeginTx(ctx, nil) },
			"sql":         func(ctx context.Context) (ownTx, error) { return n.joined.BeginTx(ctx, nil) },
		} {
			for name, ending := range ownTxEndings {
				change := func(ctx context.Context) error {
					addNote(ctx, bunstore.DB(ctx, n.Base()), "a")
					limited, cancel := context.WithCancel(ctx)
					defer cancel()
					tx, err := begin(limited)
					if err != nil {
						return err
					}
					defer tx.Rollback()
					return errors.Join(addNote(ctx, tx, "b"), ending.end(ctx, tx, cancel), addNote(ctx, n.joined, "c"))
				}
				t.Run(library+"/"+name, func(t *testing.T) {
					n.checkJoins(t, ending.want, change)
					if err := change(t.Context()); err != nil {
						t.Errorf("the change failed outside a mutation: %v", err)
					}
					n.wantNotes(t, ending.want)
				})
			}
		}
	})
}

func TestJoinedPoolUsagePatterns(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		begin := func(ctx context.Context) *sql.Tx {
			tx, err := n.joined.BeginTx(ctx, nil)
			if err != nil {
				panic(err)
			}
			return tx
		}
		prepared, err := n.joined.Prepare("INSERT INTO notes VALUES ('a'), ('b')") //nolint:sqlclosecheck // the linter misses the deferred Close
		if err != nil {
			t.Fatal(err)
		}
		defer prepared.Close()
		for name, change := range map[string]func(context.Context) error{
			"nested RunInTx": func(ctx context.Context) error {
				return bunstore.DB(ctx, nil).RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
					addNote(ctx, n.joined, "a")
					tx.RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
						return errors.Join(addNote(ctx, tx, "x"), addNote(ctx, tx, "x"))
					})
					return addNote(ctx, tx, "b")
				})
			},
			"statement that was prepared at the start": func(ctx context.Context) error {
				_, err := prepared.ExecContext(ctx)
				return err
			},
			"transaction without a write or an end": func(ctx context.Context) error {
				return errors.Join(addNote(ctx, n.joined, "ab"), begin(ctx).QueryRowContext(ctx, "SELECT 1").Scan(new(int)))
			},
			"overlapping transactions": func(ctx context.Context) error {
				first, second := begin(ctx), begin(ctx)
				return errors.Join(addNote(ctx, first, "a"), first.Commit(), addNote(ctx, second, "b"), second.Commit())
			},
			"goroutines": func(ctx context.Context) error {
				errs := make([]error, 2)
				concurrently(2, func(i int) {
					tx := begin(ctx)
					errs[i] = errors.Join(addNote(ctx, tx, "ab"[i:i+1]), tx.Commit())
				})
				return errors.Join(errs...)
			},
			"statements between rows": func(ctx context.Context) error {
				rows, err := n.joined.QueryContext(ctx, "SELECT 'a' UNION SELECT 'b'")
				if err != nil {
					return err
				}
				defer rows.Close()
				for rows.Next() {
					var note string
					rows.Scan(&note)
					addNote(ctx, n.joined, note)
				}
				return rows.Err()
			},
		} {
			t.Run(name, func(t *testing.T) { n.checkJoins(t, "ab", change) })
		}

		// On a pool, the note would survive the rollback. So a success without it would be false.
		var ended context.Context
		err = n.RunInTransaction(t.Context(), func(ctx context.Context) error {
			ended = ctx
			defer begin(ctx).Rollback()
			return addNote(ctx, n.joined, "a")
		})
		if !errors.Is(err, store.ErrRefused) {
			t.Errorf("RunInTransaction() = %v, want ErrRefused because a rollback undid another statement", err)
		}
		if err := wantTxDone(addNote(ended, n.joined, "late")); err != nil {
			t.Error(err)
		}
		n.wantNotes(t, "")
	})
}

func TestJoinedIsolationLevel(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		query, want := "SHOW transaction_isolation", "serializable"
		switch n.kind {
		case "sqlite":
			query = "SELECT 'serializable'"
		case "mysql": // no variable has the level of the running transaction, so the test looks for the lock of a read
			mustExec(t, n.Base(), "CREATE TABLE levels AS SELECT 'serializable' AS name")
			query = "SELECT name FROM levels"
		}
		for _, earlier := range []string{"", "a"} {
			n.checkJoins(t, earlier, func(ctx context.Context) error {
				if earlier != "" {
					addNote(ctx, n.joined, earlier)
				}
				tx, err := n.joined.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelSerializable})
				if err != nil {
					return err
				}
				defer tx.Rollback()
				var level string
				if err := tx.QueryRow(query).Scan(&level); level != want {
					return fmt.Errorf("level %q: %w", level, err)
				}
				if n.kind == "mysql" && n.Base().QueryRow(query+" FOR UPDATE NOWAIT").Scan(&level) == nil {
					return errors.New("the read has not locked its row")
				}
				return tx.Commit()
			})
		}
	})
}

func TestJoinedSessionAndResultSets(t *testing.T) {
	t.Parallel()
	d := driverNamed("pq")
	s := d.open(t, d.newDSN(t))
	joined := bunstore.Join(s.Base().DB)
	defer joined.Close()
	read := func(ctx context.Context) error {
		conn, err := joined.Conn(ctx)
		if err != nil {
			return err
		}
		defer conn.Close()
		conn.ExecContext(ctx, "SET application_name = a")
		if used := s.Base().Stats().InUse; used != 1 {
			t.Errorf("a sql.Conn uses %d underlying connections, want 1", used)
		}
		rows, err := conn.QueryContext(ctx, "SHOW application_name; SELECT 'b'")
		if err != nil {
			return err
		}
		defer rows.Close()
		var all, value string
		for more := true; more; more = rows.NextResultSet() {
			for rows.Next() {
				rows.Scan(&value)
				all += value
			}
		}
		if all != "ab" {
			t.Errorf(`the result sets contained %q, want "ab"`, all)
		}
		return rows.Err()
	}
	if err := errors.Join(read(t.Context()), s.RunInTransaction(t.Context(), read)); err != nil {
		t.Error(err)
	}

	wrong, _ := bunstore.New(bun.NewDB(joined, s.Base().Dialect()), bunstore.Options{})
	if err := wrong.RunInTransaction(t.Context(), read); !strings.Contains(fmt.Sprint(err), "result of Join") {
		t.Errorf("RunInTransaction() with a store on the joined pool = %v, want an error about the result of Join", err)
	}
}

func TestBlankStatementDoesNothing(t *testing.T) {
	onEachNotebookOf(t, databases[2:], func(t *testing.T, n notebook) {
		for _, statement := range []string{"", "\n", ";", "-- DELETE", "/* DELETE */", "DELETE FROM notes WHERE note = 'x'; -- done"} {
			for _, db := range []func(context.Context) bun.IDB{
				func(ctx context.Context) bun.IDB { return bunstore.DB(ctx, nil) },
				func(context.Context) bun.IDB { return bun.NewDB(n.joined, n.Base().Dialect()) },
			} {
				n.checkJoins(t, "a", func(ctx context.Context) error {
					_, errOutside := db(ctx).ExecContext(ctx, statement)
					return errors.Join(errOutside, db(ctx).RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
						_, errExec := tx.ExecContext(ctx, statement)
						_, errQuery := tx.NewRaw(statement).Exec(ctx, new([]string))
						return errors.Join(errExec, errQuery, addNote(ctx, tx, "a"))
					}))
				})
			}
		}
	})
}
