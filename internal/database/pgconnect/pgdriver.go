package pgconnect

import (
	"context"
	"net"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/uptrace/bun/driver/pgdriver"
)

// handOverToPgdriver transfers a logged-in pgx session to pgdriver, so that both drivers support
// pgx's TLS modes, certificates and authentication methods.
func (c *config) handOverToPgdriver(ctx context.Context, from *pgconn.PgConn) (session, error) {
	if err := from.SyncConn(ctx); err != nil {
		return nil, err
	}
	taken, err := from.Hijack()
	if err != nil {
		return nil, err
	}
	return c.startPgdriver(ctx, taken.Conn, &pgproto3.ReadyForQuery{TxStatus: taken.TxStatus})
}

// pgdriverError converts a login error to a pgdriver.Error. Only pgdriver can construct one, so
// this replays the error to it as a login response.
func (c *config) pgdriverError(ctx context.Context, e *pgconn.PgError) error {
	unused, _ := net.Pipe()
	defer unused.Close()
	_, err := c.startPgdriver(ctx, unused, &pgproto3.ErrorResponse{
		Severity: e.Severity, SeverityUnlocalized: e.SeverityUnlocalized, Code: e.Code, Message: e.Message, Detail: e.Detail, Hint: e.Hint,
	})
	return err
}

// startPgdriver opens a pgdriver connection on socket, faking result as the response to its login.
func (c *config) startPgdriver(ctx context.Context, socket net.Conn, result pgproto3.BackendMessage) (session, error) {
	response, err := result.Encode(nil)
	if err != nil {
		return nil, err
	}
	conn, err := pgdriver.NewConnector(func(to *pgdriver.Config) {
		to.Dialer = func(context.Context, string, string) (net.Conn, error) { return &loggedInSocket{socket, response}, nil }
		to.Addr, to.TLSConfig, to.ConnParams = socket.RemoteAddr().String(), nil, nil
		to.User, to.Database = c.parsed.User, c.parsed.Database
		to.ReadTimeout, to.WriteTimeout = c.ReadTimeout, c.WriteTimeout
	}).Connect(ctx)
	if err != nil {
		return nil, err
	}
	return conn.(*pgdriver.Conn), nil
}

// loggedInSocket discards the startup message and answers it with response. After that it behaves
// like an ordinary socket.
type loggedInSocket struct {
	net.Conn
	response []byte
}

func (s *loggedInSocket) Write(p []byte) (int, error) {
	if len(s.response) > 0 {
		return len(p), nil
	}
	return s.Conn.Write(p)
}

func (s *loggedInSocket) Read(p []byte) (int, error) {
	if len(s.response) == 0 {
		return s.Conn.Read(p)
	}
	n := copy(p, s.response)
	s.response = s.response[n:]
	return n, nil
}
