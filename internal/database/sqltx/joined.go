package sqltx

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// Join returns a database that runs each statement in the Tx of its context, or else on pool. It needs a driver,
// because only a driver can change the effect of sql.Tx.Commit.
func Join(pool *sql.DB) *sql.DB {
	d := &joinedDriver{pool: pool}
	d.joined = sql.OpenDB(d)
	return d.joined
}

var (
	errJoinedPool = errors.New("the store uses the result of Join; create the store or the guard on the pool that you pass to Join")
	errSeparateTx = errors.New("the statement has the context of a mutation, but its transaction has begun without that context, " +
		"and would be committed separately; pass the context to BeginTx, or call GORM's WithContext before Begin or Transaction")
)

func isJoined(db *sql.DB) bool {
	_, ok := db.Driver().(*joinedDriver)
	return ok
}

type joinedDriver struct {
	pool   *sql.DB
	joined *sql.DB // the result of Join
	limit  joinedLimit
}

func (d *joinedDriver) Connect(context.Context) (driver.Conn, error) { return d.Open("") }
func (d *joinedDriver) Driver() driver.Driver                        { return d }

func (d *joinedDriver) Open(string) (driver.Conn, error) {
	if err := d.takeLimit(); err != nil {
		return nil, err
	}
	return &joinedConn{driver: d}, nil
}

// takeLimit runs before each use of a connection. If it finds a limit, it returns driver.ErrBadConn.
// database/sql then repeats the call, and also opens connections for the calls that the limit has queued.
func (d *joinedDriver) takeLimit() error {
	if d.limit.takeFrom(d.joined) {
		return driver.ErrBadConn
	}
	return nil
}

// enter is like Enter. It also logs the mistakes in the set-up of the joined pool.
func (d *joinedDriver) enter(ctx context.Context) (t *Tx, leave func()) {
	t, leave = Enter(ctx)
	if t != nil && t.pool.DB.DB != d.pool {
		t.WarnOfOtherPool()
	}
	if t != nil && d.limit.isSet() {
		t.warn(limitOnJoin)
	}
	return t, leave
}

// joinedConn passes statements on. It has a real connection only while it is used outside of a Tx.
type joinedConn struct {
	driver      *joinedDriver
	conn        *sql.Conn // stays the same for all statements of a sql.Conn, because they may rely on their session
	releaseSlot func()    // is set together with conn; see joinedLimit

	// Between BeginTx and the end of that transaction, either tx or savepoint is set.
	tx        *sql.Tx
	savepoint *Savepoint
	txContext context.Context
}

// send calls run with the connection or the transaction for a statement. isShared is true in a Tx.
func (c *joinedConn) send(ctx context.Context, query string, run func(conn bun.IConn, isShared bool) (sql.Result, error)) error {
	inTx := func(tx *sql.Tx) (sql.Result, error) { return run(tx, true) }
	onPool := func(conn bun.IConn) error {
		_, err := run(conn, false)
		return err
	}
	switch {
	case c.savepoint != nil:
		return c.savepoint.t.execute(ctx, c.savepoint, query, inTx)
	case c.tx != nil && Exists(ctx):
		return errSeparateTx
	case c.tx != nil:
		return onPool(c.tx)
	}
	t, leave := c.driver.enter(ctx)
	defer leave()
	if t != nil {
		return t.execute(ctx, nil, query, inTx)
	}
	return c.withConn(ctx, func() error { return onPool(c.conn) })
}

// withConn sets c.conn and calls run. After a restart of the database, it skips the broken connections of the pool.
func (c *joinedConn) withConn(ctx context.Context, run func() error) (err error) {
	if c.conn != nil {
		return run()
	}
	for range c.driver.pool.Stats().Idle + 1 {
		if err := c.acquire(ctx); err != nil {
			return err
		}
		err = run()
		if !errors.Is(err, driver.ErrBadConn) { // this error guarantees that the statement has not run
			break
		}
		c.Close()
	}
	return err
}

// acquire takes a real connection.
func (c *joinedConn) acquire(ctx context.Context) (err error) {
	c.releaseSlot, err = c.driver.limit.acquire(ctx)
	if err != nil {
		return err
	}
	c.conn, err = c.driver.pool.Conn(ctx)
	if err != nil {
		c.releaseSlot()
	}
	return err
}

// release gives the real connection back, if there is one.
func (c *joinedConn) release() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
		c.releaseSlot()
	}
}

// IsValid frees the real connection. database/sql calls it at the end of each use.
func (c *joinedConn) IsValid() bool {
	c.release()
	return true
}

// ResetSession is called before each further use. Without it, database/sql would discard the connection of each cancelled transaction.
func (c *joinedConn) ResetSession(context.Context) error { return c.driver.takeLimit() }

// Close discards a real connection that IsValid has not freed, because its user has reported it as broken.
func (c *joinedConn) Close() error {
	if c.conn != nil {
		sqlpool.Discard(c.conn)
	}
	c.release()
	return nil
}

// CheckNamedValue leaves the conversion of arguments to the real driver.
func (*joinedConn) CheckNamedValue(*driver.NamedValue) error { return nil }

func (c *joinedConn) Ping(ctx context.Context) error {
	_, err := c.ExecContext(ctx, "SELECT 1", nil)
	return err
}

func (c *joinedConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	var result sql.Result
	err := c.send(ctx, query, func(conn bun.IConn, _ bool) (_ sql.Result, err error) {
		result, err = conn.ExecContext(ctx, query, originalArguments(args)...)
		return result, err
	})
	return result, err
}

func (c *joinedConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	var rows driver.Rows
	err := c.send(ctx, query, func(conn bun.IConn, isShared bool) (sql.Result, error) {
		source, err := conn.QueryContext(ctx, query, originalArguments(args)...)
		if err != nil {
			return nil, err
		}
		if isShared {
			rows, err = bufferRows(source)
		} else {
			rows, err = streamRows(source)
		}
		return nil, err
	})
	return rows, err
}

func originalArguments(args []driver.NamedValue) []any {
	values := make([]any, len(args))
	for i, arg := range args {
		values[i] = arg.Value
		if arg.Name != "" {
			values[i] = sql.Named(arg.Name, arg.Value)
		}
	}
	return values
}

func (c *joinedConn) BeginTx(ctx context.Context, options driver.TxOptions) (_ driver.Tx, err error) {
	level := sql.IsolationLevel(options.Isolation)
	t, leave := c.driver.enter(ctx)
	defer leave()
	if t != nil {
		c.txContext = ctx
		c.savepoint, err = t.Savepoint(ctx, SavepointOptions{Isolation: level, EndsWithContext: true}, func(tx *sql.Tx, statement string) error {
			_, errSet := tx.ExecContext(ctx, statement)
			return errSet
		})
		return c, err
	}
	return c, c.withConn(ctx, func() (err error) {
		c.tx, err = c.conn.BeginTx(ctx, &sql.TxOptions{Isolation: level, ReadOnly: options.ReadOnly})
		return err
	})
}

func (c *joinedConn) Commit() error {
	defer c.forgetTransaction()
	if c.savepoint != nil {
		return c.savepoint.Commit(c.txContext)
	}
	return c.tx.Commit()
}

func (c *joinedConn) Rollback() error {
	defer c.forgetTransaction()
	if c.savepoint != nil {
		return c.savepoint.Rollback()
	}
	return c.tx.Rollback()
}

func (c *joinedConn) forgetTransaction() {
	c.tx = nil
	c.savepoint = nil
	c.txContext = nil
}

func (c *joinedConn) Prepare(query string) (driver.Stmt, error) { return joinedStmt{c, query}, nil }

// joinedStmt keeps only the text of a prepared statement, because each call can belong to another transaction.
type joinedStmt struct {
	conn  *joinedConn
	query string
}

func (joinedStmt) Close() error  { return nil }
func (joinedStmt) NumInput() int { return -1 }

func (s joinedStmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return s.conn.ExecContext(ctx, s.query, args)
}

func (s joinedStmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return s.conn.QueryContext(ctx, s.query, args)
}

// The interfaces of package driver require these methods, but database/sql calls their variants with a context.

func (*joinedConn) Begin() (driver.Tx, error)                 { return nil, errors.ErrUnsupported }
func (joinedStmt) Exec([]driver.Value) (driver.Result, error) { return nil, errors.ErrUnsupported }
func (joinedStmt) Query([]driver.Value) (driver.Rows, error)  { return nil, errors.ErrUnsupported }
