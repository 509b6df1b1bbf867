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

// isFromOtherPool reports whether conn, which must be in use, definitely doesn't come from pool.
// pool may be nil. pgx can't tell which pool a connection belongs to, but that pool must have an
// acquired connection and the same connection string.
func isFromOtherPool(conn *pgx.Conn, pool Pool) bool {
	inspected, ok := pool.(inspectablePool)
	if !ok {
		return false
	}
	defer func() { _ = recover() }() // a stub such as new(pgxpool.Pool) panics in every method
	return inspected.Stat().AcquiredConns() == 0 || inspected.Config().ConnString() != conn.Config().ConnString()
}
