package pgxtx_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore/pgxtx"
)

// Open rows are a fault of the handler, and not a lost connection or an unknown outcome.
func TestOpenRows(t *testing.T) {
	pool, runs := newPool(t), 0
	err := must(openRecords(t.Context(), pool)).RunInTransaction(t.Context(), func(ctx context.Context) error {
		runs++
		_, err := pgxtx.DB(ctx, pool).Query(ctx, "INSERT INTO namespaces VALUES ('a') RETURNING name") //nolint:sqlclosecheck // the fault under test
		return err
	})
	if runs != 1 || err == nil || errors.Is(err, store.ErrUnknownOutcome) || !strings.Contains(err.Error(), "pgx.Rows") {
		t.Errorf("got %d runs, error %v; want 1 run and a definite failure that mentions pgx.Rows", runs, err)
	}
	wantRows(t.Context(), t, pool, 0)
}
