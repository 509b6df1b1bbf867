package bunstore_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/bunstore"
)

// Such a transaction has its own connection, so its commit would survive the rollback of the mutation.
func TestTransactionWithoutContextIsRejected(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		err := n.RunInTransaction(t.Context(), func(ctx context.Context) error {
			tx, err := n.joined.Begin()
			if err != nil {
				return err
			}
			return errors.Join(addNote(ctx, tx, "a"), tx.Commit(), errors.New("planned failure"))
		})
		if !strings.Contains(fmt.Sprint(err), "BeginTx") {
			t.Errorf("got error %v, want one that mentions BeginTx", err)
		}
		n.wantNotes(t, "")
	})
}

func TestRollbackNeverSilentlyUndoesOtherLibraryWrites(t *testing.T) {
	const insert = "INSERT INTO notes VALUES ('a')"
	onEachNotebook(t, func(t *testing.T, n notebook) {
		for library, run := range n.statementRunners() {
			err := n.RunInTransaction(t.Context(), func(ctx context.Context) error {
				tx, err := n.joined.BeginTx(ctx, nil)
				if err != nil {
					return err
				}
				defer tx.Rollback()
				return run(ctx, insert)
			})
			if !errors.Is(err, store.ErrRefused) {
				t.Errorf("%s: the mutation returned %v, want ErrRefused because a rollback undid its statement", library, err)
			}
			n.wantNotes(t, "")

			// After the end of its context, database/sql rolls a transaction back in another goroutine.
			n.checkJoins(t, "a", func(ctx context.Context) error {
				limited, cancel := context.WithCancel(ctx)
				_, err := n.joined.BeginTx(limited, nil)
				cancel()
				return errors.Join(err, run(ctx, insert))
			})
		}
	})
}

// The release of the first savepoint also ends the second, so the database can no longer undo its changes.
func TestOverlappingBunRollbackPreventsCommit(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		err := n.RunInTransaction(t.Context(), func(ctx context.Context) error {
			first, errFirst := bunstore.DB(ctx, nil).BeginTx(ctx, nil)
			second, errSecond := bunstore.DB(ctx, nil).BeginTx(ctx, nil)
			if err := errors.Join(errFirst, errSecond); err != nil {
				return err
			}
			defer second.Rollback()
			return errors.Join(addNote(ctx, second, "x"), first.Commit())
		})
		if err == nil {
			t.Error("the mutation succeeded, want an error because its change was undone")
		}
		n.wantNotes(t, "")
	})
}

func TestJoinKeepsValuesAndTypes(t *testing.T) {
	onEachNotebook(t, func(t *testing.T, n notebook) {
		query := `SELECT $1::text, NULL, ''::bytea, 1.50, ARRAY[1, NULL], '{"a": 1}'::jsonb, md5('')::uuid, '2020-01-02'::date`
		if n.kind == "sqlite" || n.kind == "mysql" {
			query = `SELECT ?, NULL, x'', 1.50, '', json_array(1), 18446744073709551615, date('2020-01-02')`
		}
		read := func(ctx context.Context, db *sql.DB) string {
			var v [8]any
			row := db.QueryRowContext(ctx, query, sql.NullString{String: "a", Valid: true})
			if err := row.Scan(&v[0], &v[1], &v[2], &v[3], &v[4], &v[5], &v[6], &v[7]); err != nil {
				t.Error(err)
			}
			return fmt.Sprintf("%#v", v)
		}
		want := read(t.Context(), n.Base().DB)
		compare := func(ctx context.Context) error {
			if got := read(ctx, n.joined); got != want {
				return fmt.Errorf("read %s, want %s", got, want)
			}
			return nil
		}
		if err := errors.Join(compare(t.Context()), n.RunInTransaction(t.Context(), compare)); err != nil {
			t.Error(err)
		}
	})
}
