// Package pgconnect opens connections to PostgreSQL with pgx or with bun's pgdriver. With both
// drivers it reads libpq's DSNs and environment variables, follows a failover, checks idle
// connections, and ends each call with its context.
package pgconnect

import (
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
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
	// User and Password replace those of the DSN, unless they are empty.
	User, Password string
	// The timeouts apply unless the DSN sets its own. Zero is no limit.
	DialTimeout, ReadTimeout, WriteTimeout time.Duration
	// Limits are timeouts of the server by name, such as lock_timeout. Each applies unless the DSN sets
	// it, or the server has a shorter one.
	Limits map[string]time.Duration
}

// host is a server in the DSN.
type host struct {
	name       string
	port       uint16
	tlsConfigs []*tls.Config // in the order of the attempts; nil is no TLS
	// outages counts how often the host has stopped responding. Older connections are not used again.
	outages atomic.Int64
	// readOnly is the state at the last login. Connections with another state may go to another server.
	readOnly atomic.Bool
}

// connector connects to the first host that accepts changes. A single host may be read-only.
type connector struct {
	*config
	dial  func(ctx context.Context, network, address string) (net.Conn, error) // only tests replace it
	first atomic.Int32                                                         // the index of the host that Connect tries first
}

// NewConnector returns a connector for a DSN. It does not connect. Its errors contain no value of
// the DSN.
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

// tryLast makes later calls of Connect begin after h. Otherwise, callers with a short deadline would
// never get past a host that does not respond.
func (c *connector) tryLast(h *host) {
	index := slices.Index(c.hosts, h)
	c.first.CompareAndSwap(int32(index), int32((index+1)%len(c.hosts)))
}

// connectHost logs in with pgx, for both drivers, and applies the settings.
func (c *connector) connectHost(ctx context.Context, h *host) (driver.Conn, error) {
	if c.loginTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.loginTimeout)
		defer cancel()
	}
	conn := &conn{connector: c, host: h, outages: h.outages.Load()}
	noPing := stdlib.OptionShouldPing(func(context.Context, stdlib.ShouldPingParams) bool { return false }) // conn pings with a timeout
	opened, err := stdlib.GetConnector(c.loginConfig(conn), noPing).Connect(ctx)
	if err != nil {
		return nil, c.loginError(ctx, h, err)
	}
	conn.loggedIn.Store(true)
	session := &pgxSession{Conn: opened.(*stdlib.Conn), owner: conn}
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

// loginConfig returns the configuration of pgx for the host of a new connection.
func (c *connector) loginConfig(conn *conn) pgx.ConnConfig {
	config, h := *c.parsed, conn.host
	if current, err := pgconn.ParseConfig(c.dsn); err == nil { // reads .pgpass and the service file again
		config.Password = current.Password
	}
	config.Host, config.Port, config.TLSConfig, config.Fallbacks, config.ValidateConnect = h.name, h.port, h.tlsConfigs[0], nil, nil
	for _, tlsConfig := range h.tlsConfigs[1:] {
		config.Fallbacks = append(config.Fallbacks, &pgconn.FallbackConfig{Host: h.name, Port: h.port, TLSConfig: tlsConfig})
	}
	config.LookupFunc = func(_ context.Context, name string) ([]string, error) { return []string{name}, nil }
	config.DialFunc = func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		// When a connection breaks, pgx dials again to cancel the statement. That would end a commit's
		// wait for the synchronous standby, and readers would see a change that a failover can lose.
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
	if len(h.tlsConfigs) == 1 && strings.Contains(err.Error(), "server refused TLS") { // pgx has no error value for this
		return fmt.Errorf("%w; add ?sslmode=disable to the DSN to connect without TLS", err)
	}
	return err
}
