package transactions_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"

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

func hasNestedTransactions(on target) bool { return on.supports(transaction) && on.api != sqlTx }
