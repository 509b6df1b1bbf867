package bunstore_test

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect"
	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/bunstore"
	"github.com/onceberg/onceberg/store/sqlstore/pgxtx"
)

type runner = func(ctx context.Context, query string) error

func (n notebook) isPostgres() bool { return n.Base().Dialect().Name() == dialect.PG }

// observedRunners returns the ways to run a statement whose result the store can see, which
// excludes the plain sql.Tx.
func (n notebook) observedRunners() map[string]runner {
	runners := n.statementRunners()
	delete(runners, "Tx")
	if strings.Contains(n.kind, "pgx") {
		runners["pgx Join"] = func(ctx context.Context, query string) error {
			_, err := pgxtx.Join(nil).Exec(ctx, query)
			return err
		}
	}
	return runners
}

// readers returns the ways to run a statement that returns one row.
func (n notebook) readers() map[string]runner {
	readers := map[string]runner{
		"DB Scan": func(ctx context.Context, query string) error {
			return bunstore.DB(ctx, nil).NewRaw(query).Scan(ctx, new(string))
		},
		"DB QueryRow": func(ctx context.Context, query string) error {
			return bunstore.DB(ctx, nil).QueryRowContext(ctx, query).Scan(new(string))
		},
		"Join QueryRow": func(ctx context.Context, query string) error {
			return n.joined.QueryRowContext(ctx, query).Scan(new(string))
		},
	}
	if !strings.Contains(n.kind, "pgx") {
		return readers
	}
	for name, db := range map[string]func(context.Context) pgxtx.Querier{
		"pgx":      func(ctx context.Context) pgxtx.Querier { return pgxtx.DB(ctx, nil) },
		"pgx Join": func(context.Context) pgxtx.Querier { return pgxtx.Join(nil) },
	} {
		readers[name+" QueryRow"] = func(ctx context.Context, query string) error { return db(ctx).QueryRow(ctx, query).Scan(nil) }
		readers[name+" Query"] = func(ctx context.Context, query string) error {
			rows, _ := db(ctx).Query(ctx, query)
			_, err := pgx.CollectRows(rows, pgx.RowTo[string])
			return err
		}
		readers[name+" batch"] = func(ctx context.Context, query string) error {
			var batch pgx.Batch
			batch.Queue(query)
			return db(ctx).SendBatch(ctx, &batch).Close()
		}
	}
	return readers
}

// isDuplicate finds the driver's error with errors.As, as a handler does.
func (n notebook) isDuplicate(err error) bool {
	d, _ := sqldialect.Of(n.Base())
	return d.IsPermanent(err) || d.IsDuplicateKey(err)
}

// isConcealed reports whether a statement was rejected without revealing an earlier duplicate key.
func (n notebook) isConcealed(err error) bool {
	return strings.Contains(fmt.Sprint(err), "an earlier error aborted the request's transaction") && !n.isDuplicate(err)
}

func (n notebook) wantPermanent(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, store.ErrRefused) || errors.Is(err, store.ErrBusy) || !n.isDuplicate(err) {
		t.Errorf("got error %v, want ErrRefused wrapping the duplicate key error", err)
	}
}

func TestIgnoredDuplicate(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		runners := n.observedRunners()
		suffix := ""
		if n.isPostgres() {
			maps.Copy(runners, n.readers())
			suffix = " RETURNING note"
		}
		for library, run := range runners {
			for variant := range 4 {
				keyed, continues := variant&1 > 0, variant&2 > 0
				t.Run(fmt.Sprintf("%s/keyed=%t,continues=%t", library, keyed, continues), func(t *testing.T) {
					var later error
					err := transact(t.Context(), n.Store, keyed, func(ctx context.Context) error {
						run(ctx, "INSERT INTO notes VALUES ('a')"+suffix)
						run(ctx, "INSERT INTO notes VALUES ('a')"+suffix)
						if continues {
							later = run(ctx, "SELECT 'b'")
						}
						return nil
					})
					switch {
					case !n.isPostgres(): // the duplicate ends only its statement
						if err != nil || later != nil {
							t.Errorf("the next statement returned %v and the mutation %v, want both to succeed", later, err)
						}
						n.wantNotes(t, "a")
					case n.kind == "pgdriver" && library == "DB QueryRow": // on the application's own pool, only sql.Row sees this error
						if !strings.Contains(fmt.Sprint(err), "transaction is aborted") {
							t.Errorf(`the mutation returned %v, want "transaction is aborted"`, err)
						}
					case continues && !n.isConcealed(later):
						t.Errorf("the next statement returned %v, want an error that conceals the duplicate key", later)
					default:
						n.wantPermanent(t, err)
					}
					n.wantNotes(t, "")
				})
			}
		}
	})
}

func TestHandlerSavepointRecoversAbortedTransaction(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		for library, run := range n.observedRunners() {
			// The store does not see a rollback on the plain sql.Tx.
			for _, rollBack := range []runner{run, n.statementRunners()["Tx"]} {
				t.Run(library, func(t *testing.T) {
					n.checkJoins(t, "ab", func(ctx context.Context) error {
						bunstore.Tx(ctx)
						run(ctx, "INSERT INTO notes VALUES ('a')")
						run(ctx, "SAVEPOINT own")
						run(ctx, "INSERT INTO notes VALUES ('a')")
						return errors.Join(rollBack(ctx, "-- undo\n/* it */ rollback to savepoint own"), run(ctx, "INSERT INTO notes VALUES ('b')"))
					})
				})
			}
		}
	})
}

func TestConstraintThatEndsTransactionIsPermanent(t *testing.T) {
	onEachNotebookOf(t, databases[2:], func(t *testing.T, n notebook) {
		errExists := errors.New("exists")
		for _, run := range n.observedRunners() {
			for _, result := range []error{nil, errExists} {
				err := n.RunInTransaction(t.Context(), func(ctx context.Context) error {
					run(ctx, "INSERT OR ROLLBACK INTO notes VALUES ('a'), ('a')")
					if later := run(ctx, "INSERT INTO notes VALUES ('b')"); !n.isConcealed(later) {
						t.Errorf("the next statement returned %v, want an error that conceals the duplicate key", later)
					}
					return result
				})
				if result == nil {
					n.wantPermanent(t, err)
				} else if !errors.Is(err, errExists) || errors.Is(err, store.ErrBusy) {
					t.Errorf("the mutation returned %v, want errExists without ErrBusy", err)
				}
				n.wantNotes(t, "")
			}
		}
	})
}

func (n notebook) beginners() map[string]func(context.Context) (ownTx, error) {
	return map[string]func(context.Context) (ownTx, error){
		"DB":   func(ctx context.Context) (ownTx, error) { return bunstore.DB(ctx, nil).BeginTx(ctx, nil) },
		"Join": func(ctx context.Context) (ownTx, error) { return n.joined.BeginTx(ctx, nil) },
	}
}

func TestUndoneSavepointReturnsFirstError(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		for library, begin := range n.beginners() {
			err := n.RunInTransaction(t.Context(), func(ctx context.Context) error {
				addNote(ctx, n.joined, "a")
				first, errFirst := begin(ctx)
				second, errSecond := begin(ctx)
				if err := errors.Join(errFirst, errSecond); err != nil {
					return err
				}
				addNote(ctx, first, "a")
				first.Rollback()
				return second.Commit()
			})
			if !n.isDuplicate(err) || !errors.Is(err, sql.ErrTxDone) {
				t.Errorf("%s: got error %v, want sql.ErrTxDone wrapping the duplicate key error", library, err)
			}
			n.wantNotes(t, "")
		}
	})
}

// GORM wraps only the last of its errors, so an error of Rollback would hide the first error.
func TestRollbackOfUndoneSavepointSucceeds(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		n.RunInTransaction(t.Context(), func(ctx context.Context) error {
			first, _ := n.joined.BeginTx(ctx, nil)
			second, _ := n.joined.BeginTx(ctx, nil)
			if err := errors.Join(first.Rollback(), second.Rollback()); err != nil {
				t.Error(err)
			}
			return nil
		})
	})
}

// A handler that ignores duplicates takes the wrapped duplicate of another transaction for its own. Its row is then missing.
func TestWrappedDuplicateCausesNoFalseSuccess(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		mustExec(t, n.Base(), "INSERT INTO notes VALUES ('a')")
		for library, begin := range n.beginners() {
			for _, beginsEarly := range []bool{false, true} {
				err := n.RunInTransaction(t.Context(), func(ctx context.Context) (err error) {
					var second ownTx
					first, _ := begin(ctx)
					if beginsEarly {
						second, err = begin(ctx)
					}
					inGoroutine(func() { addNote(ctx, first, "a") })
					if !beginsEarly {
						second, err = begin(ctx)
					}
					if err == nil {
						defer second.Rollback()
						err = addNote(ctx, second, "b")
					}
					first.Rollback()
					if err == nil {
						err = second.Commit()
					}
					if !n.isDuplicate(err) {
						t.Errorf("%s: the second transaction returned %v, want the duplicate key error", library, err)
					}
					return nil
				})
				if err == nil {
					t.Errorf("%s, begins early: %t: the mutation succeeded without its row, want an error", library, beginsEarly)
				}
			}
		}
		n.wantNotes(t, "a")
	})
}

// Without a cause, a cancellation does not show that the handler's rejection has another reason than the lost connection.
func TestRejectionAfterLostConnectionIsNotStored(t *testing.T) {
	onEachNotebookOf(t, []database{databases[0], driverNamed("pgx"), driverNamed("pq")}, func(t *testing.T, n notebook) {
		for library, run := range n.observedRunners() {
			_, err := n.Transact(t.Context(), newClaim(), func(ctx context.Context) (store.Outcome, store.Decision, error) {
				var pid int
				n.joined.QueryRowContext(ctx, "SELECT pg_backend_pid()").Scan(&pid)
				cancelled, cancel := context.WithCancel(ctx)
				cancel()
				run(cancelled, "SELECT 1")
				mustExec(t, n.Base(), "SELECT pg_terminate_backend(?, ?)", pid, longTimeout.Milliseconds())
				run(ctx, "SELECT 1")
				return store.Outcome{Status: http.StatusNotFound, Kind: store.KindBody}, store.Reject, nil
			})
			if !errors.Is(err, store.ErrBusy) {
				t.Errorf("%s: Transact() error = %v, want ErrBusy", library, err)
			}
		}
	})
}

// Whichever goroutine reports first, the handler sees the duplicate, and the store returns the handler's own error.
func TestDuplicateKeyWithConcurrentGoroutines(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		mustExec(t, n.Base(), "INSERT INTO notes VALUES ('b')")
		adders := map[string]runner{
			"DB":   func(ctx context.Context, note string) error { return addNote(ctx, bunstore.DB(ctx, nil), note) },
			"Join": func(ctx context.Context, note string) error { return addNote(ctx, n.joined, note) },
		}
		adders["Join with transactions"] = func(ctx context.Context, note string) error {
			tx, err := n.joined.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			defer tx.Rollback()
			if err := addNote(ctx, tx, note); err != nil {
				return err
			}
			return tx.Commit()
		}
		errExists := errors.New("exists")
		for library, add := range adders {
			for round := range 20 {
				err := n.RunInTransaction(t.Context(), func(ctx context.Context) error {
					group := new(errgroup.Group)
					if round%2 == 1 {
						group, ctx = errgroup.WithContext(ctx)
					}
					for _, note := range []string{"a", "b", "c", "d"} {
						group.Go(func() error { return add(ctx, note) })
					}
					if err := group.Wait(); !n.isDuplicate(err) {
						return err
					}
					return errExists
				})
				if !errors.Is(err, errExists) || errors.Is(err, store.ErrBusy) {
					t.Errorf("%s, round %d: the mutation returned %v, want errExists without ErrBusy", library, round, err)
				}
			}
		}
		n.wantNotes(t, "b")
	})
}

// If a slow machine reaches the deadline before the statement, nothing is closed, and the mutation succeeds.
func TestIgnoredDeadlineIsTemporary(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		for library, run := range n.observedRunners() {
			for _, continues := range []bool{false, true} {
				endless, release := n.endlessStatement(t)
				var later error
				err := n.RunInTransaction(t.Context(), func(ctx context.Context) error {
					run(ctx, "INSERT INTO notes VALUES ('a')")
					short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
					defer cancel()
					run(short, endless)
					<-short.Done()
					if continues {
						later = run(ctx, "SELECT 1")
					}
					return nil
				})
				release()
				if err == nil && later == nil {
					n.wantNotes(t, "a")
					continue
				}
				if continues && !isDeadline(later) {
					t.Errorf("%s: the next statement returned %v, want the deadline error", library, later)
				}
				if !errors.Is(err, store.ErrBusy) || !isDeadline(err) {
					t.Errorf("%s: the mutation returned %v, want ErrBusy wrapping the deadline error", library, err)
				}
				n.wantNotes(t, "")
			}
		}
	})
}

func TestJoinedConnKeepsFirstError(t *testing.T) {
	onEachNotebookOf(t, databases[:2], func(t *testing.T, n notebook) {
		endless, release := n.endlessStatement(t)
		defer release()
		n.RunInTransaction(t.Context(), func(ctx context.Context) error {
			conn, _ := n.joined.Conn(ctx)
			defer conn.Close()
			conn.PingContext(ctx)
			short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
			defer cancel()
			conn.ExecContext(short, endless)
			for range 2 { // on a slow machine, the deadline can precede the statement, and close nothing
				if err := conn.PingContext(ctx); err != nil && !isDeadline(err) {
					t.Error(err)
				}
			}
			return nil
		})
	})
}

// isDeadline reports whether err is a context or socket deadline error. pgdriver returns the
// latter.
func isDeadline(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

func raise(code string) string { return "DO $$ BEGIN RAISE SQLSTATE '" + code + "'; END $$" }

func TestFirstErrorDeterminesErrorClass(t *testing.T) {
	onEachNotebookOf(t, []database{databases[0], driverNamed("pgx")}, func(t *testing.T, n notebook) {
		const deadlock, lockTimeout, diskFull, tooManyRows = "40P01", "55P03", "53100", "21000"
		for library, run := range n.observedRunners() {
			for code, want := range map[string]error{deadlock: nil, lockTimeout: store.ErrBusy, diskFull: store.ErrBusy, tooManyRows: store.ErrRefused} {
				runs := 0
				err := transact(t.Context(), n.Store, true, func(ctx context.Context) error {
					runs++
					if runs == 1 {
						run(ctx, raise(code))
					}
					run(ctx, "INSERT INTO notes VALUES ('a')")
					return nil
				})
				if !errors.Is(err, want) || err != nil && !strings.Contains(err.Error(), code) {
					t.Errorf("%s, SQLSTATE %s: the mutation returned %v, want %v with that code", library, code, err, want)
				}
				n.wantNotes(t, map[string]string{deadlock: "a"}[code])
			}
		}
	})
}

// Each refusal wraps the first error, so a loop that repeats its statement after that error must end in another way.
func TestHandlerRetryLoopTerminates(t *testing.T) {
	onEachNotebookOf(t, []database{databases[0], driverNamed("pgx")}, func(t *testing.T, n notebook) {
		for library, run := range n.observedRunners() {
			for code, isRetried := range map[string]func(error) bool{"40001": sqldialect.Postgres.IsTransient, "23505": n.isDuplicate} {
				tries := 0
				err := n.RunInTransaction(t.Context(), func(ctx context.Context) error {
					for {
						statement := "SELECT 1"
						if tries == 0 {
							statement = raise(code)
						}
						tries++
						if err := run(ctx, statement); !isRetried(err) {
							return err
						}
					}
				})
				isConflict := code == "40001"
				if isConflict != (err == nil) || isConflict && tries != 3 {
					t.Errorf("%s, SQLSTATE %s: got %d tries, error %v; want success after 3 tries for 40001, else an error",
						library, code, tries, err)
				}
			}
		}
	})
}

// nestingNote is a model that runs a statement while its own row is being scanned.
type nestingNote struct{ Note string }

func (nestingNote) AfterScanRow(ctx context.Context) error {
	return addNote(ctx, bunstore.DB(ctx, nil), "a")
}

var _ bun.AfterScanRowHook = nestingNote{}

func TestStatementInModelHook(t *testing.T) {
	onEachNotebookOf(t, databases[2:], func(t *testing.T, n notebook) {
		n.checkJoins(t, "a", func(ctx context.Context) error {
			return bunstore.DB(ctx, nil).NewRaw("SELECT 'x' AS note").Scan(ctx, new(nestingNote))
		})
	})
}

func TestConcealedDuplicateIsLogged(t *testing.T) {
	onEachNotebookOf(t, []database{databases[0], driverNamed("pgx")}, func(t *testing.T, plain notebook) {
		for library, run := range plain.observedRunners() {
			n := plain.withLog(t)
			err := n.RunInTransaction(t.Context(), func(ctx context.Context) error {
				run(ctx, "INSERT INTO notes VALUES ('a'), ('a')")
				return run(ctx, "INSERT INTO notes VALUES ('b')")
			})
			if !n.isConcealed(err) || errors.Is(err, store.ErrBusy) {
				t.Errorf("%s: RunInTransaction() = %v, want an error that conceals the duplicate key, without ErrBusy", library, err)
			}
			n.wantLog(t, "duplicate key", "ON CONFLICT")
		}
	})
}

// ScanAndCount sends its second query even if the first one has failed.
func TestHandledErrorInNestedTransaction(t *testing.T) {
	onEachNotebookOf(t, []database{driverNamed("pgx"), driverNamed("pq")}, func(t *testing.T, n notebook) {
		for _, code := range []string{"2201B", "55P03", "57014"} {
			n.checkJoins(t, "a", func(ctx context.Context) error {
				return bunstore.DB(ctx, nil).RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
					tx.RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
						_, err := tx.ExecContext(ctx, raise(code))
						tx.ExecContext(ctx, "SELECT 1")
						return err
					})
					return addNote(ctx, tx, "a")
				})
			})
		}
	})
}

func TestHandlerErrorOverridesOnlyLockNotAvailable(t *testing.T) {
	onEachNotebookOf(t, databases[:1], func(t *testing.T, n notebook) {
		errLocked := errors.New("locked")
		for library, run := range n.observedRunners() {
			for _, test := range []struct {
				code   string
				own    error
				isBusy bool
			}{{"55P03", errLocked, false}, {"55P03", nil, true}, {"53100", errLocked, true}} {
				err := n.RunInTransaction(t.Context(), func(ctx context.Context) error {
					run(ctx, raise(test.code))
					return cmp.Or(test.own, run(ctx, "SELECT 1"))
				})
				if err == nil || errors.Is(err, store.ErrBusy) != test.isBusy {
					t.Errorf("%s, %+v: RunInTransaction() = %v, want an error with ErrBusy: %t", library, test, err, test.isBusy)
				}
			}
		}
	})
}
