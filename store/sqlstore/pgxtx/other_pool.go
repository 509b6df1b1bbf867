package pgxtx

import (
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// inspectablePool is a *pgxpool.Pool, or a type that embeds one.
type inspectablePool interface {
	Stat() *pgxpool.Stat
	Config() *pgxpool.Config
}

// isFromOtherPool reports whether conn certainly does not come from pool, which may be nil. conn must be in use.
// pgx cannot name the pool of a connection. But that pool has a connection in use, and has the same connection string.
func isFromOtherPool(conn *pgx.Conn, pool Pool) bool {
	inspected, ok := pool.(inspectablePool)
	if !ok {
		return false
	}
	return inspected.Stat().AcquiredConns() == 0 || inspected.Config().ConnString() != conn.Config().ConnString()
}
