package transactions_test

import (
	"context"
	"database/sql"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/store/bunstore"
)

func TestOnCommitCanUseContextOfNestedTransaction(t *testing.T) {
	onEachTarget(t, hasNestedTransactions, func(t *testing.T, s *server) {
		items := 0
		status := s.post(t.Context(), "", func(ctx context.Context) error {
			return s.guarded(ctx).transact(ctx, false, func(ctx context.Context, tx session) error {
				bunstore.OnCommit(ctx, func(ctx context.Context) {
					var err error
					if items, err = s.guarded(ctx).countItems(ctx, viaQueryRow); err != nil {
						t.Errorf("statement in the callback: %v", err)
					}
				})
				return tx.insert(ctx, viaBuilder, 1)
			})
		})
		if status != http.StatusNoContent || items != itemCount {
			t.Errorf("got status %d, and the callback read %d items; want 204 and %d", status, items, itemCount)
		}
	})
}

func TestNestedRollbackDropsOnCommit(t *testing.T) {
	onEachTarget(t, hasNestedTransactions, func(t *testing.T, s *server) {
		insert := func(ctx context.Context, tx session) error {
			s.lastID++
			return tx.insert(ctx, viaBuilder, int(s.lastID))
		}
		for name, test := range map[string]struct {
			body   func(context.Context, session) error
			result error
			isKept bool
		}{
			"committed write": {body: insert, isKept: true},
			"undone write":    {body: insert, result: errRollBack},
			"failed write":    {body: func(ctx context.Context, tx session) error { return tx.insert(ctx, viaBuilder, existingID) }},
			"write in an inner transaction": {result: errRollBack, body: func(ctx context.Context, tx session) error {
				return tx.transact(ctx, false, insert)
			}},
			"read": {result: errRollBack, isKept: true, body: func(ctx context.Context, tx session) error {
				_, err := tx.countItems(ctx, viaQueryRow)
				return err
			}},
		} {
			var got []string
			status := s.post(t.Context(), "", func(ctx context.Context) error {
				register := func(name string) { bunstore.OnCommit(ctx, func(context.Context) { got = append(got, name) }) }
				register("before")
				s.guarded(ctx).transact(ctx, false, func(ctx context.Context, tx session) error {
					register("inside")
					return errors.Join(test.body(ctx, tx), test.result)
				})
				register("after")
				return nil
			})
			want := []string{"before", "after"}
			if test.isKept {
				want = []string{"before", "inside", "after"}
			}
			if status != http.StatusNoContent || !slices.Equal(got, want) {
				t.Errorf("%s: got status %d and the callbacks %q, want 204 and %q", name, status, got, want)
			}
		}
	})
}

func TestOwnSavepointDropsOnCommit(t *testing.T) {
	onEachTarget(t, hasNestedTransactions, func(t *testing.T, s *server) {
		quote := `"`
		if s.pool == mysql {
			quote = "`"
		}
		rollbacks := []string{
			"ROLLBACK TO a", "rollback to savepoint A;", "/* it's a retry */ ROLLBACK TO SAVEPOINT\na -- again",
			"ROLLBACK TO" + quote + "a" + quote,
		}
		if s.pool == sqlite {
			rollbacks = append(rollbacks, "ROLLBACK TRANSACTION TO 'a'", "ROLLBACK TO [a]", "ROLLBACK TO a; SELECT 1")
		} else {
			rollbacks = append(rollbacks, "ROLLBACK WORK TO a")
		}
		for _, rollback := range rollbacks {
			var got []string
			status := s.post(t.Context(), "", func(ctx context.Context) error {
				step := func(name, query, end string) error {
					err := s.exec(ctx, query)
					bunstore.OnCommit(ctx, func(context.Context) { got = append(got, name) })
					return errors.Join(err, s.exec(ctx, end))
				}
				s.lastID++
				insert := insertNote(int(s.lastID))
				return errors.Join(s.exec(ctx, "savepoint a"), step("undone", insert, rollback), step("undone again", insert, rollback),
					step("read", "SELECT 1", rollback), step("released", insert, "release savepoint a"))
			})
			if want := []string{"read", "released"}; status != http.StatusNoContent || !slices.Equal(got, want) {
				t.Errorf("%s: got status %d and the callbacks %q, want 204 and %q", rollback, status, got, want)
			}
		}
	})
}

func TestRunInTxDropsOnCommitOfUnseenWrite(t *testing.T) {
	onEachTarget(t, isBunDB, func(t *testing.T, s *server) {
		for name, write := range map[string]func(context.Context, bun.Tx, string) (sql.Result, error){
			"sqlc": func(ctx context.Context, tx bun.Tx, query string) (sql.Result, error) {
				return tx.Tx.ExecContext(ctx, query)
			},
			"prepared": func(ctx context.Context, tx bun.Tx, query string) (sql.Result, error) {
				statement := must(tx.PrepareContext(ctx, query))
				defer statement.Close()
				return statement.ExecContext(ctx)
			},
		} {
			var got []string
			status := s.post(t.Context(), "", func(ctx context.Context) error {
				save := func(name string, result error) {
					s.guarded(ctx).(bunSession).db.RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error {
						s.lastID++
						must(write(ctx, tx, insertNote(int(s.lastID))))
						bunstore.OnCommit(ctx, func(context.Context) { got = append(got, name) })
						return result
					})
				}
				save("saved", nil)
				save("undone", errRollBack)
				err := s.exec(ctx, "SAVEPOINT a")
				save("undone by the savepoint", nil)
				err = errors.Join(err, s.exec(ctx, "ROLLBACK TO a"))
				save("undone under the savepoint", errRollBack)
				save("saved under the savepoint", nil)
				return err
			})
			if want := []string{"saved", "saved under the savepoint"}; status != http.StatusNoContent || !slices.Equal(got, want) {
				t.Errorf("%s: got status %d and the callbacks %q, want 204 and %q", name, status, got, want)
			}
		}
	})
}

func TestInnerRollbackDropsOnCommitOfUnseenWrite(t *testing.T) {
	onEachTarget(t, isOnOpenDB, func(t *testing.T, s *server) {
		var got []string
		status := s.post(t.Context(), "", func(ctx context.Context) error {
			return s.guarded(ctx).(bunSession).db.RunInTx(ctx, nil, func(ctx context.Context, batch bun.Tx) error {
				step := func(name string, end func(bun.Tx) error, queries ...string) {
					tx := must(batch.BeginTx(ctx, nil))
					bunstore.OnCommit(ctx, func(context.Context) { got = append(got, name) })
					for _, query := range queries {
						_, _ = tx.Tx.ExecContext(ctx, query)
					}
					_ = end(tx)
				}
				insert := func() string { s.lastID++; return insertNote(int(s.lastID)) }
				step("undone first", bun.Tx.Rollback, insert())
				step("saved", bun.Tx.Commit, insert())
				step("undone", bun.Tx.Rollback, insert())
				step("read", bun.Tx.Rollback, "SELECT 1")
				step("failed", bun.Tx.Rollback, insert(), "SELECT missing")
				return nil
			})
		})
		if want := []string{"saved", "read"}; status != http.StatusNoContent || !slices.Equal(got, want) {
			t.Errorf("got status %d and the callbacks %q, want 204 and %q", status, got, want)
		}
	})
}

func TestSavepointOnTxDropsOnCommit(t *testing.T) {
	onEachTarget(t, isOnOpenDB, func(t *testing.T, s *server) {
		// Each step runs on Tx, or on DB after "db". The steps "kept" and "dropped" register a callback.
		for _, script := range []string{
			"SAVEPOINT a|write|kept|RELEASE SAVEPOINT a|SAVEPOINT a|write|dropped|ROLLBACK TO a|write|kept",
			"write|SAVEPOINT a|SELECT 1|kept|ROLLBACK TO a|write|dropped|ROLLBACK TO a|kept|ROLLBACK TO a",
			"SAVEPOINT a|prepared|dropped|ROLLBACK TO a|prepared|kept",
			"db SAVEPOINT a|prepared|dropped|db ROLLBACK TO a",
			"SAVEPOINT a|db write|dropped|db ROLLBACK TO a",
			"db SAVEPOINT a|write|kept|SAVEPOINT a|write|dropped|db ROLLBACK TO a",
			"SAVEPOINT a|SAVEPOINT b|write|dropped|RELEASE SAVEPOINT b|ROLLBACK TO a",
			"SAVEPOINT a|write|dropped|SAVEPOINT b|SELECT missing|ROLLBACK TO a",
			"postgres-with-pgx: SAVEPOINT a|write|dropped|SELECT missing|RELEASE a|SAVEPOINT a|ROLLBACK TO a",
			"postgres: SAVEPOINT a|write|dropped|SAVEPOINT a|db RELEASE a|ROLLBACK TO a",
			"postgres: PREPARE p AS write|SAVEPOINT a|EXECUTE p|dropped|ROLLBACK TO a",
			"postgres: write; SAVEPOINT a|kept|SELECT '; DELETE'; ROLLBACK TO a",
			"sqlite: SAVEPOINT 'a'; write;|dropped|SELECT 1; ROLLBACK TO 'a'; RELEASE a; -- done",
			"sqlite: SAVEPOINT a|write|kept|SAVEPOINT a; write; SELECT missing|dropped|ROLLBACK TO a",
		} {
			if database, rest, isLimited := strings.Cut(script, ": "); isLimited {
				if script = rest; !strings.HasPrefix(s.pool, database) {
					continue
				}
			}
			var got []string
			status := s.post(t.Context(), "", func(ctx context.Context) error {
				const write = "INSERT INTO audits VALUES (1)"
				prepared := must(must(bunstore.Tx(ctx)).PrepareContext(ctx, write))
				defer prepared.Close()
				for step := range strings.SplitSeq(strings.ReplaceAll(script, "write", write), "|") {
					switch query, isOnDB := strings.CutPrefix(step, "db "); {
					case step == "kept", step == "dropped":
						bunstore.OnCommit(ctx, func(context.Context) { got = append(got, step) })
					case step == "prepared":
						must(prepared.ExecContext(ctx))
					case isOnDB:
						must(bunstore.DB(ctx, s.db).ExecContext(ctx, query))
					default:
						_, _ = must(bunstore.Tx(ctx)).ExecContext(ctx, query) // some are meant to fail
					}
				}
				return nil
			})
			if want := slices.Repeat([]string{"kept"}, strings.Count(script, "kept")); status != http.StatusNoContent || !slices.Equal(got, want) {
				t.Errorf("%s: got status %d and the callbacks %q, want 204 and %q", script, status, got, want)
			}
		}
	})
}

func TestReadOnlyRollbackKeepsOnCommitFromOutside(t *testing.T) {
	onEachTarget(t, isBunDB, func(t *testing.T, s *server) {
		var got []string
		register := func(ctx context.Context, name string) {
			bunstore.OnCommit(ctx, func(context.Context) { got = append(got, name) })
		}
		status := s.post(t.Context(), "", func(outer context.Context) error {
			db := s.guarded(outer).(bunSession).db
			db.RunInTx(outer, nil, func(ctx context.Context, _ bun.Tx) error {
				register(ctx, "undone")
				register(outer, "handler")
				return errRollBack
			})
			return db.RunInTx(outer, nil, func(ctx context.Context, tx bun.Tx) error {
				must(tx.Tx.ExecContext(ctx, insertNote(1)))
				read := must(tx.BeginTx(ctx, nil))
				defer read.Rollback()
				register(ctx, "enclosing transaction")
				_, err := bunSession{read}.countItems(ctx, viaQueryRow)
				return err
			})
		})
		if want := []string{"handler", "enclosing transaction"}; status != http.StatusNoContent || !slices.Equal(got, want) {
			t.Errorf("got status %d and the callbacks %q, want 204 and %q", status, got, want)
		}
	})
}

func isBunDB(on target) bool { return on.api == bunDB }

func isOnOpenDB(on target) bool {
	return isBunDB(on) && slices.Contains([]string{postgres, postgresPgx, sqlite, mysql}, on.pool)
}

func hasNestedTransactions(on target) bool { return on.supports(transaction) && on.api != sqlTx }
