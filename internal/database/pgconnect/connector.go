// Package pgconnect opens PostgreSQL connections with either pgx or bun's pgdriver. With both
// drivers, it accepts libpq's DSNs and environment variables, follows failovers, checks idle
// connections before reuse, and interrupts calls when their context is done. Start with
// [NewConnector].
package pgconnect

import (
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/uptrace/bun/driver/pgdriver"
)

// Options configures a connector.
type Options struct {
	// Pgx selects pgx instead of pgdriver.
	Pgx bool
	// User and Password, if non-empty, override the DSN's credentials.
	User, Password string
	// These timeouts apply unless the DSN sets its own. Zero means no limit.
	DialTimeout, ReadTimeout, WriteTimeout time.Duration
	// Limits maps server timeout settings, such as lock_timeout, to their values. Each applies
	// unless the DSN sets it or the server's default is shorter.
	Limits map[string]time.Duration
	// Logger is optional.
	Logger *slog.Logger
}

// host is one of the servers listed in the DSN.
type host struct {
	name       string
	port       uint16
	tlsConfigs []*tls.Config // tried in order; nil means no TLS
	// outages counts the times that the host stopped responding. Connections opened before the
	// latest outage aren't reused.
	outages atomic.Int64
	// readOnly is the state seen at the latest login. A connection that saw a different state may
	// lead to a different server, and isn't reused.
	readOnly atomic.Bool
}

// connector connects to the first writable host. If there is only one host, it may be read-only.
type connector struct {
	*config
	// dial is replaced in tests.
	dial func(ctx context.Context, network, address string) (net.Conn, error)
	// first is the index of the host that Connect tries first.
	first atomic.Int32
	// losesStatements is true once a session has lost a script's prepared statement.
	losesStatements atomic.Bool
}

// NewConnector returns a connector for dsn, without connecting. Its errors never include values
// from the DSN.
func NewConnector(dsn string, options Options) (driver.Connector, error) {
	config, err := newConfig(dsn, options)
	if err != nil {
		return nil, err
	}
	return &connector{config: config, dial: config.dialer.DialContext}, nil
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
	var errs []error
	first := int(c.first.Load())
	for i := range c.hosts {
		index := (first + i) % len(c.hosts)
		conn, err := c.connectHost(ctx, c.hosts[index])
		if err == nil {
			c.first.Store(int32(index))
			return conn, nil
		}
		c.tryLast(c.hosts[index])
		errs = append(errs, err)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, errors.Join(errs...)
}

// tryLast makes later Connect calls start with the host after h. Otherwise, callers with a short
// deadline would never get past an unresponsive host.
func (c *connector) tryLast(h *host) {
	index := slices.Index(c.hosts, h)
	c.first.CompareAndSwap(int32(index), int32((index+1)%len(c.hosts)))
}

// connectHost logs in to h and applies the session settings. The login always uses pgx, even if
// pgdriver takes over the session afterward.
func (c *connector) connectHost(ctx context.Context, h *host) (driver.Conn, error) {
	if c.loginTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.loginTimeout)
		defer cancel()
	}
	conn := &conn{connector: c, host: h, outages: h.outages.Load()}
	// Disable pgx's ping, because conn sends its own with a timeout.
	noPing := stdlib.OptionShouldPing(func(context.Context, stdlib.ShouldPingParams) bool { return false })
	opened, err := stdlib.GetConnector(c.loginConfig(conn), noPing).Connect(ctx)
	if err != nil {
		return nil, c.loginError(ctx, h, err)
	}
	conn.loggedIn.Store(true)
	session := &pgxSession{Conn: opened.(*stdlib.Conn), owner: conn, prepared: map[string]string{}}
	conn.session, conn.lastCall = session, time.Now()
	err = conn.configure(ctx, session.Conn.Conn().PgConn())
	if err == nil && !c.Pgx {
		conn.session, err = c.handOverToPgdriver(ctx, session.Conn.Conn().PgConn())
	}
	switch {
	case err != nil:
		session.Close()
		return nil, c.loginError(ctx, h, err)
	case c.Pgx:
		return pgxConn{conn, session}, nil
	}
	return conn, nil
}

// loginConfig returns the pgx configuration for connecting to conn's host.
func (c *connector) loginConfig(conn *conn) pgx.ConnConfig {
	config, h := *c.parsed, conn.host
	if current, err := pgconn.ParseConfig(c.dsn); err == nil { // rereads .pgpass and the service file
		config.Password = current.Password
	}
	config.Host, config.Port, config.TLSConfig, config.Fallbacks, config.ValidateConnect = h.name, h.port, h.tlsConfigs[0], nil, nil
	for _, tlsConfig := range h.tlsConfigs[1:] {
		config.Fallbacks = append(config.Fallbacks, &pgconn.FallbackConfig{Host: h.name, Port: h.port, TLSConfig: tlsConfig})
	}
	config.LookupFunc = func(_ context.Context, name string) ([]string, error) { return []string{name}, nil }
	config.DialFunc = func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		// When a connection breaks, pgx dials again to cancel the statement. That would end a
		// commit's wait for the synchronous standby, exposing a change that a failover can lose.
		if conn.loggedIn.Load() {
			return nil, errors.New("cancel requests are disabled")
		}
		conn.socket, err = c.dial(ctx, network, address)
		return conn.socket, err
	}
	config.OnNotice = func(_ *pgconn.PgConn, notice *pgconn.Notice) {
		if notice.Routine == "SyncRepWaitForLSN" {
			conn.unreplicated.Store(true)
		}
	}
	return config
}

func (c *connector) loginError(ctx context.Context, h *host, err error) error {
	if serverErr, ok := errors.AsType[*pgconn.PgError](err); ok && !c.Pgx {
		return c.pgdriverError(ctx, serverErr)
	}
	// pgx has no sentinel error for this.
	if len(h.tlsConfigs) == 1 && strings.Contains(err.Error(), "server refused TLS") {
		return fmt.Errorf("%w; add ?sslmode=disable to the DSN to connect without TLS", err)
	}
	return err
}
