// Package pgconnect opens connections to PostgreSQL with pgx or with bun's pgdriver. With both
// drivers it reads libpq's DSNs and environment variables, follows a failover, checks idle
// connections, and ends each call with its context.
package pgconnect

import (
	"cmp"
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/uptrace/bun/driver/pgdriver"

	"github.com/onceberg/onceberg/internal/sqldialect"
)

// Options configures a connector.
type Options struct {
	// Pgx selects pgx instead of pgdriver.
	Pgx bool
	// User and Password replace those of the DSN, unless they are empty.
	User, Password string
	// The timeouts apply unless the DSN sets its own. Zero is no limit.
	DialTimeout, ReadTimeout, WriteTimeout time.Duration
	// DefaultSettings are set in each session, unless the DSN sets them.
	DefaultSettings map[string]string
	// IdleTransactionTimeout is set in each session, unless the server or the DSN has such a limit.
	IdleTransactionTimeout time.Duration
	// Preparations maps names to PREPARE statements. A session runs such a statement before its
	// first query that begins with "EXECUTE name (".
	Preparations map[string]string
}

// host is a server in the DSN.
type host struct {
	name       string
	port       uint16
	tlsConfigs []*tls.Config // in the order of the attempts; nil is no TLS
	// outages counts how often the host has stopped responding. Older connections are not used again.
	outages atomic.Int64
}

// connector connects to the first host that accepts changes. A single host may be read-only.
type connector struct {
	*config
	first atomic.Int32 // the index of the host that Connect tries first
}

// NewConnector returns a connector for a DSN. It does not connect. Its errors contain no value of
// the DSN.
func NewConnector(dsn string, options Options) (driver.Connector, error) {
	config, err := newConfig(dsn, options)
	if err != nil {
		return nil, err
	}
	return &connector{config: config}, nil
}

// Driver implements driver.Connector.
func (c *connector) Driver() driver.Driver {
	if c.Pgx {
		return stdlib.GetDefaultDriver()
	}
	return pgdriver.NewDriver()
}

// Connect implements driver.Connector.
func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	var problems []error
	first := int(c.first.Load())
	for i := range c.hosts {
		index := (first + i) % len(c.hosts)
		conn, err := c.connectHost(ctx, c.hosts[index])
		if err == nil {
			c.first.Store(int32(index))
			return conn, nil
		}
		c.tryLast(c.hosts[index])
		problems = append(problems, err)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, errors.Join(problems...)
}

// tryLast makes later calls of Connect begin after h. Otherwise, callers with a short deadline would
// never get past a host that does not respond.
func (c *connector) tryLast(h *host) {
	index := slices.Index(c.hosts, h)
	c.first.CompareAndSwap(int32(index), int32((index+1)%len(c.hosts)))
}

// connectHost connects to a host with and without TLS, as sslmode allows.
func (c *connector) connectHost(ctx context.Context, h *host) (driver.Conn, error) {
	network, address := pgconn.NetworkAddress(h.name, h.port)
	if c.loginTimeout > 0 {
		timeout := &net.OpError{Op: "dial", Net: network, Err: fmt.Errorf("%s: %w", address, os.ErrDeadlineExceeded)}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, c.loginTimeout, timeout)
		defer cancel()
	}
	var problem error
	for _, tlsConfig := range h.tlsConfigs {
		socket, err := c.dialer.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		stop := context.AfterFunc(ctx, func() { socket.Close() })
		conn, err := c.openSession(context.WithoutCancel(ctx), h, socket, tlsConfig)
		if !stop() {
			return nil, context.Cause(ctx)
		}
		if err == nil {
			return conn, nil
		}
		socket.Close()
		switch {
		case errors.Is(err, sqldialect.ErrReadOnly):
			return nil, err
		case !isTLSRefused(err):
			problem = errors.Join(problem, err)
		case len(h.tlsConfigs) == 1:
			problem = fmt.Errorf("%w; add ?sslmode=disable to the DSN to connect without TLS", err)
		}
	}
	return nil, cmp.Or(problem, errors.New("the server does not support TLS"))
}

// isTLSRefused reports whether the server has no TLS. The drivers have no error value for this.
func isTLSRefused(err error) bool {
	return strings.Contains(err.Error(), "SSL is not enabled") || strings.Contains(err.Error(), "server refused TLS")
}

// openSession logs in on a socket and applies the settings.
func (c *connector) openSession(ctx context.Context, h *host, socket net.Conn, tlsConfig *tls.Config) (driver.Conn, error) {
	conn := &conn{connector: c, host: h, outages: h.outages.Load(), socket: socket, prepared: map[string]bool{}}
	var err error
	if c.Pgx {
		conn.session, err = c.loginPgx(ctx, h, socket, tlsConfig)
	} else {
		conn.session, err = c.loginPgdriver(ctx, socket, tlsConfig)
	}
	if err != nil {
		return nil, err
	}
	query := "SELECT current_setting('transaction_read_only'), pg_backend_pid()"
	if name := "idle_in_transaction_session_timeout"; c.settings[name] == "" {
		query += fmt.Sprintf(", CASE current_setting('%s') WHEN '0' THEN set_config('%[1]s', '%d', false) END", name, c.IdleTransactionTimeout.Milliseconds())
	}
	for _, name := range slices.Sorted(maps.Keys(c.settings)) {
		query += fmt.Sprintf(", set_config('%s', '%s', false)", escapeQuotes(name), escapeQuotes(c.settings[name]))
	}
	rows, err := conn.QueryContext(ctx, query, nil)
	if err != nil {
		return nil, err
	}
	values := make([]driver.Value, len(rows.Columns()))
	if err := errors.Join(rows.Next(values), rows.Close()); err != nil {
		return nil, err
	}
	if len(c.hosts) > 1 && fmt.Sprintf("%s", values[0]) == "on" {
		return nil, sqldialect.ErrReadOnly
	}
	if session, ok := conn.session.(*pgxSession); ok {
		session.detectPooler(values[1])
		return pgxConn{conn, session}, nil
	}
	return conn, nil
}

func escapeQuotes(text string) string { return strings.ReplaceAll(text, "'", "''") }
