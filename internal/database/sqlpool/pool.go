// Package sqlpool adds to a connection pool what the store and the catalog server need: connections
// that never wait behind requests, prepared statements, and a commit of several changes in one step.
package sqlpool

import (
	"cmp"
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/schema"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// Extras are the additional connections and abilities of a pool that sqlstore.OpenDB has opened.
// All fields are optional.
type Extras struct {
	// Heartbeats and Probes each have one connection, for heartbeats and for readiness checks.
	Heartbeats, Probes *sql.DB
	// Reads has the connections of SQLite for reads outside of transactions.
	Reads *sql.DB
	// RefuseCommits makes a connection of SQLite turn each commit into a rollback, or ends that.
	RefuseCommits func(driverConn any, refuse bool)
	// InlineCommit is true if a statement may end with COMMIT. sql.Tx.Commit then sends nothing.
	InlineCommit bool
}

// Pool is a database with its dialect and extras. It is safe for concurrent use.
type Pool struct {
	DB      *bun.DB
	Dialect *sqldialect.Dialect
	// UsesPgx is true if the driver is pgx.
	UsesPgx bool
	*shared
}

// shared is the state that all users of a pool from Open have in common.
type shared struct {
	Extras
	IsOwn     bool     // Open has opened the pool
	templates sync.Map // *template by the text of its statement
	prepared  sync.Map // *sql.Stmt by preparedKey
	group     commitGroup
	abandoned abandoned
	priority  sync.RWMutex // see WithPriority
	// LastProbe is the time of the last successful write on Probes, or nil.
	LastProbe atomic.Pointer[time.Time]
}

// opened has the *shared of each open *sql.DB from Open. The public functions pass only a *bun.DB,
// which has no place for it.
var opened sync.Map

// Open opens a pool with extras. Closing the pool closes them too.
func Open(d *sqldialect.Dialect, connector driver.Connector, extras Extras) *sql.DB {
	c := &ownConnector{Connector: connector, dialect: d, shared: &shared{Extras: extras, IsOwn: true}}
	c.db = sql.OpenDB(c)
	opened.Store(c.db, c.shared)
	return c.db
}

// ownConnector is the connector of a pool from Open.
type ownConnector struct {
	driver.Connector
	*shared
	db      *sql.DB
	dialect *sqldialect.Dialect
}

// Close closes the extra connections. sql.DB.Close calls it.
func (c *ownConnector) Close() (err error) {
	opened.Delete(c.db)
	for _, db := range []*sql.DB{c.Heartbeats, c.Probes, c.Reads} {
		if db != nil {
			err = errors.Join(err, db.Close())
		}
	}
	return err
}

// Of returns the Pool of any database.
func Of(db *bun.DB) (*Pool, error) {
	d, err := sqldialect.Of(db)
	if err != nil {
		return nil, err
	}
	p := &Pool{DB: db, Dialect: d, UsesPgx: sqldialect.UsesPgx(db.DB), shared: new(shared)}
	if s, ok := opened.Load(db.DB); ok {
		p.shared = s.(*shared)
	}
	return p, nil
}

// Reader returns the connections for reads outside of transactions. It ignores bun's resolver, which
// could choose a replica.
func (p *Pool) Reader() *sql.DB { return cmp.Or(p.Reads, p.DB.DB) }

// IsFull reports whether a statement would have to wait for a connection.
func (p *Pool) IsFull() bool {
	stats := p.DB.Stats()
	return stats.MaxOpenConnections > 0 && stats.InUse >= stats.MaxOpenConnections
}

// Wrap returns a bun.DB for other connections to the same database.
func (p *Pool) Wrap(db *sql.DB) *bun.DB { return bun.NewDB(db, initializedDialect{p.DB.Dialect()}) }

// initializedDialect prevents a second Init of a dialect, which would query the
// version of a MySQL server again.
type initializedDialect struct{ schema.Dialect }

// Init has no effect.
func (initializedDialect) Init(*sql.DB) {}

// WithPriority runs a short write before the transactions that have not begun yet. SQLite has no
// queue for its write lock, so a busy connection could keep another one out for ever.
func (p *Pool) WithPriority(write func() error) error {
	if p.Dialect == sqldialect.SQLite {
		p.priority.Lock()
		defer p.priority.Unlock()
	}
	return write()
}

// Yield waits for a running call of WithPriority. Call it directly before BEGIN.
func (p *Pool) Yield() {
	p.priority.RLock()
	defer p.priority.RUnlock()
}

// Discard closes a connection instead of returning it to its pool.
func Discard(conn *sql.Conn) { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }
