// Package sqlpool extends a connection pool with what the store and the catalog server need:
// dedicated connections that never queue behind requests, prepared statements, and committing
// several changes in one step. Start with [Pool], which [Of] returns for any database.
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

// Extras holds the additional connections and capabilities of a pool opened by sqlstore.OpenDB. All
// fields are optional.
type Extras struct {
	// Heartbeats and Probes are single-connection pools for heartbeats and readiness checks.
	Heartbeats, Probes *sql.DB
	// Reads is SQLite's pool for reads outside transactions.
	Reads *sql.DB
	// RefuseCommits sets whether a SQLite connection turns every commit into a rollback.
	RefuseCommits func(driverConn any, refuse bool)
	// Scripts is true if connections accept a [Script]. After one that ends with COMMIT,
	// sql.Tx.Commit sends nothing.
	Scripts bool
}

// Pool is a database with its dialect and extras. It is safe for concurrent use.
type Pool struct {
	DB      *bun.DB
	Dialect *sqldialect.Dialect
	// UsesPgx is true if the driver is pgx.
	UsesPgx bool
	*shared
}

// shared is the state common to all Pools for the same database from Open.
type shared struct {
	Extras
	IsOwn     bool     // the pool came from Open
	templates sync.Map // statement text -> *template
	prepared  sync.Map // preparedKey -> *sql.Stmt
	group     commitGroup
	abandoned abandoned
	priority  sync.RWMutex // see WithPriority
	// LastProbe is the time of the last successful write on Probes, or nil.
	LastProbe atomic.Pointer[time.Time]
}

// opened maps each open *sql.DB from Open to its *shared. The public API passes around only a
// *bun.DB, which has nowhere to store it.
var opened sync.Map

// Open opens a pool with extras. Closing the pool closes them too.
func Open(d *sqldialect.Dialect, connector driver.Connector, extras Extras) *sql.DB {
	c := &ownConnector{Connector: connector, dialect: d, shared: &shared{Extras: extras, IsOwn: true}}
	c.db = sql.OpenDB(c)
	opened.Store(c.db, c.shared)
	return c.db
}

// ownConnector is the connector behind a pool from Open.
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

// Of returns a Pool for db, which need not come from Open.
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

// Reader returns the pool for reads outside transactions. It bypasses bun's resolver, which could
// pick a replica.
func (p *Pool) Reader() *sql.DB { return cmp.Or(p.Reads, p.DB.DB) }

// IsFull reports whether a statement would have to wait for a connection.
func (p *Pool) IsFull() bool {
	stats := p.DB.Stats()
	return stats.MaxOpenConnections > 0 && stats.InUse >= stats.MaxOpenConnections
}

// Wrap returns a bun.DB with p's dialect for db, another pool on the same database.
func (p *Pool) Wrap(db *sql.DB) *bun.DB { return bun.NewDB(db, initializedDialect{p.DB.Dialect()}) }

// initializedDialect keeps bun from initializing a dialect twice, which would query a MySQL
// server's version again.
type initializedDialect struct{ schema.Dialect }

// Init has no effect.
func (initializedDialect) Init(*sql.DB) {}

// WithPriority runs a short write ahead of any transactions that haven't begun yet. SQLite doesn't
// queue waiters for its write lock, so a busy connection could starve another indefinitely.
func (p *Pool) WithPriority(write func() error) error {
	if p.Dialect == sqldialect.SQLite {
		p.priority.Lock()
		defer p.priority.Unlock()
	}
	return write()
}

// Yield waits for any WithPriority call in progress. Call it immediately before BEGIN.
func (p *Pool) Yield() {
	p.priority.RLock()
	defer p.priority.RUnlock()
}

// Discard closes a connection instead of returning it to its pool.
func Discard(conn *sql.Conn) { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }
