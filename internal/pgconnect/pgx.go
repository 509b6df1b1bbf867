package pgconnect

import (
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

func (c *config) loginPgx(ctx context.Context, h *host, socket net.Conn, tlsConfig *tls.Config) (session, error) {
	single := *c.parsed
	single.Host, single.Port, single.TLSConfig, single.Fallbacks, single.ValidateConnect = h.name, h.port, tlsConfig, nil, nil
	single.LookupFunc = func(_ context.Context, name string) ([]string, error) { return []string{name}, nil }
	// When a connection breaks, pgx dials again to cancel the statement. That would end a commit's
	// wait for the synchronous standby, and a retry would replay a response that a failover can lose.
	var dialed atomic.Bool
	single.DialFunc = func(context.Context, string, string) (net.Conn, error) {
		if dialed.Swap(true) {
			return nil, errors.New("cancel requests are disabled")
		}
		return socket, nil
	}
	noPing := stdlib.OptionShouldPing(func(context.Context, stdlib.ShouldPingParams) bool { return false }) // conn pings with a timeout
	conn, err := stdlib.GetConnector(single, noPing).Connect(ctx)
	if err != nil {
		return nil, err
	}
	return &pgxSession{Conn: conn.(*stdlib.Conn), config: c, socket: socket, mode: single.DefaultQueryExecMode}, nil
}

// pgxSession adds read and write timeouts to a connection of pgx, and chooses the protocol of each query.
type pgxSession struct {
	*stdlib.Conn
	config *config
	socket net.Conn
	mode   pgx.QueryExecMode // for queries with arguments
	pooled bool              // the connection goes to a pooler
}

// detectPooler turns the statement cache off behind a pooler, where each transaction may run in
// another session. A pooler invents the process ID that it sends at the login.
func (s *pgxSession) detectPooler(backendPID driver.Value) {
	s.pooled = backendPID != int64(s.Conn.Conn().PgConn().PID())
	if s.pooled && s.mode == pgx.QueryExecModeCacheStatement {
		s.mode = pgx.QueryExecModeExec
	}
}

// withMode puts the protocol before the arguments. The queries of bun have their values in the text.
// Caching them would cost a round trip each.
func (s *pgxSession) withMode(args []driver.NamedValue) []driver.NamedValue {
	if len(args) == 0 {
		return []driver.NamedValue{{Value: pgx.QueryExecModeSimpleProtocol}}
	}
	return append([]driver.NamedValue{{Value: s.mode}}, args...)
}

// call runs a call with the timeouts. They stay set, because the caller of a query still reads its rows.
func (s *pgxSession) call(run func() error) error {
	if s.Conn.Conn().IsClosed() {
		return driver.ErrBadConn
	}
	_ = s.socket.SetReadDeadline(deadline(s.config.ReadTimeout)) // on a closed socket, the call fails too
	_ = s.socket.SetWriteDeadline(deadline(s.config.WriteTimeout))
	err := run()
	// pgx also returns these errors if the connection breaks after the statement was sent.
	// database/sql would then run the statement again.
	if errors.Is(err, driver.ErrBadConn) || errors.Is(err, pgconn.ErrConnClosed) {
		return fmt.Errorf("the connection to PostgreSQL broke: %w", io.ErrUnexpectedEOF)
	}
	return err
}

func deadline(timeout time.Duration) time.Time {
	if timeout == 0 {
		return time.Time{}
	}
	return time.Now().Add(timeout)
}

func (s *pgxSession) clearTimeouts() { _ = s.socket.SetDeadline(time.Time{}) }

// ExecContext implements driver.ExecerContext.
func (s *pgxSession) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (result driver.Result, err error) {
	defer s.clearTimeouts()
	err = s.call(func() error { result, err = s.Conn.ExecContext(ctx, query, s.withMode(args)); return err })
	return result, err
}

// QueryContext implements driver.QueryerContext.
func (s *pgxSession) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (rows driver.Rows, err error) {
	if err = s.call(func() error { rows, err = s.Conn.QueryContext(ctx, query, s.withMode(args)); return err }); err != nil {
		return nil, err
	}
	return pgxRows{rows.(*stdlib.Rows), s}, nil
}

// BeginTx implements driver.ConnBeginTx.
func (s *pgxSession) BeginTx(ctx context.Context, options driver.TxOptions) (tx driver.Tx, err error) {
	defer s.clearTimeouts()
	if err = s.call(func() error { tx, err = s.Conn.BeginTx(ctx, options); return err }); err != nil {
		return nil, err
	}
	return pgxTx{tx, s}, nil
}

// Ping implements driver.Pinger.
func (s *pgxSession) Ping(ctx context.Context) error {
	defer s.clearTimeouts()
	return s.call(func() error { return s.Conn.Ping(ctx) })
}

// IsValid implements driver.Validator.
func (s *pgxSession) IsValid() bool { return !s.Conn.Conn().IsClosed() }

// Close implements driver.Conn. pgx would keep the socket of a broken connection for 15 seconds.
func (s *pgxSession) Close() error {
	defer s.socket.Close()
	return s.Conn.Close()
}

type pgxRows struct {
	*stdlib.Rows
	session *pgxSession
}

// Close implements driver.Rows.
func (r pgxRows) Close() error {
	defer r.session.clearTimeouts()
	return r.Rows.Close()
}

type pgxTx struct {
	tx      driver.Tx
	session *pgxSession
}

// Commit implements driver.Tx.
func (t pgxTx) Commit() error {
	defer t.session.clearTimeouts()
	return t.session.call(t.tx.Commit)
}

// Rollback implements driver.Tx.
func (t pgxTx) Rollback() error {
	defer t.session.clearTimeouts()
	return t.session.call(t.tx.Rollback)
}

// pgxConn is a conn with the methods that only pgx has.
type pgxConn struct {
	*conn
	pgx *pgxSession
}

// Conn returns the native connection, for callers of sql.Conn.Raw.
func (c pgxConn) Conn() *pgx.Conn { return c.pgx.Conn.Conn() }

// CheckNamedValue implements driver.NamedValueChecker.
func (c pgxConn) CheckNamedValue(value *driver.NamedValue) error { return c.pgx.CheckNamedValue(value) }

// PrepareContext implements driver.ConnPrepareContext.
func (c pgxConn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	return c.pgx.PrepareContext(ctx, query)
}
