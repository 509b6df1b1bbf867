package bunstore

import (
	"cmp"
	"context"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/store"
)

// outagePingTimeout limits how long IsOutage delays an error response.
const outagePingTimeout = time.Second

var _ store.OutageDetector = (*Store)(nil)

// IsOutage implements store.OutageDetector. Drivers report a crashed or unreachable server as a
// plain network error or EOF, which could also come from another service or a truncated file.
// Such an error counts only if a ping shows that the database is unavailable.
func (s *Store) IsOutage(ctx context.Context, err error) bool {
	if s.dialect.ReportsOutage(err) {
		return true
	}
	if s.dialect == sqldialect.SQLite || !s.dialect.IsUnavailable(err) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, outagePingTimeout)
	defer cancel()
	pingErr := cmp.Or(s.pool.Probes, s.writer).PingContext(ctx)
	return pingErr != nil && s.dialect.IsUnavailable(pingErr)
}
