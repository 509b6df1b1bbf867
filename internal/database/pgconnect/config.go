package pgconnect

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// config is a parsed DSN, with omitted values filled in from the environment and the defaults.
type config struct {
	Options
	dsn    string // the keyword-form DSN passed to pgx
	parsed *pgx.ConnConfig
	hosts  []*host
	dialer net.Dialer
	// loginTimeout limits the time from dialing until a connection is ready. Zero means no limit.
	loginTimeout time.Duration
	// settings are applied after login, because PgBouncer rejects most of them in the startup
	// message.
	settings map[string]string
	// keepsSessions is set by pool_mode=session, which declares that the pooler gives each client
	// its own session.
	keepsSessions bool
}

func newConfig(dsn string, options Options) (*config, error) {
	p, err := parseDSN(dsn)
	if err != nil {
		return nil, err
	}
	if err := checkParameters(p); err != nil {
		return nil, err
	}
	p.set("user", options.User)
	p.set("password", options.Password)
	c := &config{Options: options}
	if err := c.readTimeouts(p); err != nil {
		return nil, err
	}
	if p.get("sslmode", "PGSSLMODE") == "disable" {
		p["sslrootcert"] = "" // pgx would read the file
	}
	c.keepsSessions = p.take("pool_mode", "") == "session"
	c.dsn = p.keywordDSN()
	if c.parsed, err = pgx.ParseConfig(c.dsn); err != nil {
		return nil, redactParseError(err)
	}
	c.parsed.Database = cmp.Or(c.parsed.Database, c.parsed.User)
	rest := parameters(c.parsed.RuntimeParams) // everything that pgx doesn't recognize
	if err := cmp.Or(c.readHosts(rest), c.readKeepAlives(rest), c.readSettings(rest)); err != nil {
		return nil, err
	}
	if c.loginTimeout == 0 && c.DialTimeout > 0 {
		c.loginTimeout = c.DialTimeout
		if len(c.hosts) == 1 { // with no other host to try, a slow login is better than none
			c.loginTimeout += options.ReadTimeout
		}
	}
	return c, nil
}

// invalid returns an error about a parameter. It omits the value, which could be part of a
// password.
func invalid(name, problem string) error {
	return fmt.Errorf("%s in the PostgreSQL DSN or environment %s", name, problem)
}

// embeddedDSN matches URL credentials or semicolon-separated pairs inside a parameter's value.
var embeddedDSN = regexp.MustCompile(`:.*@|;.*=`)

func checkParameters(p parameters) error {
	for _, name := range []string{"host", "hostaddr", "dbname"} { // connection errors reveal these
		if embeddedDSN.MatchString(p[name]) {
			return invalid(name, "looks like a whole DSN; separate keywords with spaces, or use only a URL")
		}
	}
	for name, value := range p {
		// With "user= password=x", errors would show the password as the user name.
		if !strings.HasSuffix(name, "password") && strings.Contains(strings.ToLower(value), "password=") {
			return invalid(name, `contains "password="; is a value empty, or a separator wrong?`)
		}
	}
	if mode := p["pool_mode"]; mode != "" && mode != "session" && mode != "transaction" {
		return invalid("pool_mode", "must be session or transaction")
	}
	switch p.get("target_session_attrs", "PGTARGETSESSIONATTRS") {
	case "", "any", "read-write", "primary":
		return nil
	}
	return invalid("target_session_attrs", "must be read-write, primary or any")
}

// redactParseError replaces a pgx parse error, which quotes the DSN, with one that names only the
// offending parameter.
func redactParseError(err error) error {
	if parseError, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		parseError.ConnString = ""
	}
	text := err.Error()
	if strings.Contains(text, " CA ") {
		return invalid("sslrootcert", "is not a readable certificate file")
	}
	for _, name := range []string{
		"sslmode", "sslcertmode", "sslpassword", "sslkey", "service", "channel_binding", "require_auth",
		"min_protocol_version", "max_protocol_version", "default_query_exec_mode", "port",
	} {
		if strings.Contains(text, name) {
			return invalid(name, "is invalid")
		}
	}
	if strings.Contains(text, "cert") {
		return invalid("sslcert", "is not a readable certificate for sslkey")
	}
	return invalid("a parameter", "is invalid")
}

// readTimeouts consumes libpq's and pgdriver's timeout parameters. Each value is a number of
// seconds or a Go duration.
func (c *config) readTimeouts(p parameters) error {
	p.set("connect_timeout", p.get("connect_timeout", "PGCONNECT_TIMEOUT"))
	for _, t := range []struct {
		name string
		to   []*time.Duration
	}{
		{"timeout", []*time.Duration{&c.DialTimeout, &c.ReadTimeout, &c.WriteTimeout}},
		{"dial_timeout", []*time.Duration{&c.DialTimeout}},
		{"connect_timeout", []*time.Duration{&c.DialTimeout, &c.loginTimeout}},
		{"read_timeout", []*time.Duration{&c.ReadTimeout}},
		{"write_timeout", []*time.Duration{&c.WriteTimeout}},
	} {
		text := p.take(t.name, "")
		if text == "" {
			continue
		}
		if _, err := strconv.Atoi(text); err == nil {
			text += "s"
		}
		timeout, err := time.ParseDuration(text)
		if err != nil {
			return invalid(t.name, "must be a number of seconds")
		}
		for _, to := range t.to {
			*to = max(timeout, 0)
		}
	}
	p["connect_timeout"] = "0" // the connector enforces it for both drivers
	c.dialer.Timeout = c.DialTimeout
	return nil
}

func (c *config) readKeepAlives(p parameters) error {
	enabled, idle, interval, count := 1, 0, 0, 0
	for name, to := range map[string]*int{
		"keepalives": &enabled, "keepalives_idle": &idle, "keepalives_interval": &interval, "keepalives_count": &count,
	} {
		if text := p.take(name, ""); text != "" {
			var err error
			if *to, err = strconv.Atoi(text); err != nil {
				return invalid(name, "must be a number")
			}
		}
	}
	c.dialer.KeepAlive = -1 // defer to KeepAliveConfig
	c.dialer.KeepAliveConfig = net.KeepAliveConfig{
		Enable: enabled != 0, Idle: time.Duration(idle) * time.Second, Interval: time.Duration(interval) * time.Second, Count: count,
	}
	return nil
}

var tlsVersions = map[string]uint16{
	"": 0, "tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13,
}

// readHosts groups pgx's list of connection attempts by host.
func (c *config) readHosts(p parameters) error {
	minTLS, isMin := tlsVersions[strings.ToLower(p.take("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION"))]
	maxTLS, isMax := tlsVersions[strings.ToLower(p.take("ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION"))]
	if !isMin || !isMax {
		return invalid("ssl_min_protocol_version or ssl_max_protocol_version", "must be a version such as TLSv1.3")
	}
	first := &pgconn.FallbackConfig{Host: c.parsed.Host, Port: c.parsed.Port, TLSConfig: c.parsed.TLSConfig}
	var h *host
	for _, attempt := range append([]*pgconn.FallbackConfig{first}, c.parsed.Fallbacks...) {
		if h == nil || h.name != attempt.Host || h.port != attempt.Port {
			h = &host{name: attempt.Host, port: attempt.Port}
			c.hosts = append(c.hosts, h)
		}
		if attempt.TLSConfig != nil {
			attempt.TLSConfig.MinVersion, attempt.TLSConfig.MaxVersion = minTLS, maxTLS
		}
		h.tlsConfigs = append(h.tlsConfigs, attempt.TLSConfig)
	}
	if list := p.take("hostaddr", "PGHOSTADDR"); list != "" {
		addresses := strings.Split(list, ",")
		// A Unix socket has no TLS config, so replacing it with an address would bypass sslmode.
		if len(addresses) != len(c.hosts) || slices.ContainsFunc(c.hosts, func(h *host) bool { return strings.HasPrefix(h.name, "/") }) {
			return invalid("hostaddr", "requires one host name in host for each address")
		}
		for i, address := range addresses {
			c.hosts[i].name = cmp.Or(address, c.hosts[i].name)
		}
	}
	return nil
}

// settingOption matches "-c name=value" in libpq's parameter "options".
var settingOption = regexp.MustCompile(`(?:^|\s)-c\s*([\w.]+)=((?:[^\s\\]|\\.)*)`)

// readSettings splits the remaining parameters between the startup message and c.settings.
func (c *config) readSettings(p parameters) error {
	// Silently ignoring these would make the connection less secure than requested.
	for _, name := range []string{"sslcrl", "sslcrldir", "requirepeer"} {
		if p.take(name, "PG"+strings.ToUpper(name)) != "" {
			return invalid(name, "is not supported")
		}
	}
	if mode := p.take("gssencmode", "PGGSSENCMODE"); mode != "" && mode != "disable" && mode != "prefer" {
		return invalid("gssencmode", "must be disable or prefer")
	}
	for _, name := range []string{"sslcompression", "gsslib", "gssdelegation", "load_balance_hosts"} {
		delete(p, name)
	}
	startup := parameters{
		"application_name": cmp.Or(p.take("application_name", ""), p.take("fallback_application_name", ""), "onceberg"),
		// bun interpolates values into queries, and its quoting is only safe with these settings.
		"client_encoding": "UTF8", "standard_conforming_strings": "on",
	}
	options := p.take("options", "")
	c.settings = map[string]string{}
	for _, m := range settingOption.FindAllStringSubmatch(options, -1) {
		c.settings[strings.ToLower(m[1])] = escapeSequence.ReplaceAllString(m[2], "$1")
	}
	startup.set("options", strings.TrimSpace(settingOption.ReplaceAllString(options, "")))
	// Iterate in reverse so that TimeZone from the DSN overrides timezone from PGTZ.
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(p))) {
		c.settings[strings.ToLower(name)] = p[name]
	}
	delete(c.settings, "client_encoding")
	delete(c.settings, "standard_conforming_strings")
	c.parsed.RuntimeParams = startup
	return nil
}
