package node

import (
	"context"
	"log/slog"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// separatorWarningFilter drops a guard warning that is meant for authors of Config.Authorize.
// Operators cannot act on it, and the catalog's rules already split namespaces with the same code
// as its handlers.
type separatorWarningFilter struct{ slog.Handler }

// Handle implements slog.Handler.
func (h separatorWarningFilter) Handle(ctx context.Context, record slog.Record) error {
	if record.Message == iceberg.SeparatorWarning {
		return nil
	}
	return h.Handler.Handle(ctx, record)
}
