package transactions_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/onceberg/onceberg/store/bunstore"
)

func TestOnCommitCanUseContextOfNestedTransaction(t *testing.T) {
	onEachTarget(t, hasNestedTransactions, func(t *testing.T, s *server) {
		items := 0
		status := s.post(t.Context(), "", func(ctx context.Context) error {
			return s.guarded(ctx).transact(ctx, false, func(ctx context.Context, tx session) error {
				bunstore.OnCommit(ctx, func() {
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

func hasNestedTransactions(on target) bool { return on.supports(transaction) && on.api != sqlTx }
