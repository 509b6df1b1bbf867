package pgconnect

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/uptrace/bun/driver/pgdriver"
)

// adaptToPgdriver refuses the parameters that only pgx implements, and loads the client's certificate.
func (c *config) adaptToPgdriver(p parameters) error {
	for name, isSet := range map[string]bool{
		"channel_binding":    c.parsed.ChannelBinding == "require",
		"require_auth":       c.parsed.RequireAuth != "",
		"sslcertmode":        c.parsed.SSLCertMode != "allow",
		"sslnegotiation":     c.parsed.SSLNegotiation == "direct",
		"options without -c": c.parsed.RuntimeParams["options"] != "",
	} {
		if isSet {
			return invalid(name, "needs Options.Pgx")
		}
	}
	certificateFile, keyFile := p.get("sslcert", "PGSSLCERT"), p.get("sslkey", "PGSSLKEY")
	for _, h := range c.hosts {
		for _, tlsConfig := range h.tlsConfigs {
			if tlsConfig == nil || certificateFile == "" {
				continue
			}
			certificate, err := tls.LoadX509KeyPair(certificateFile, keyFile)
			if err != nil {
				return invalid("sslkey", "cannot be read; an encrypted key needs Options.Pgx")
			}
			tlsConfig.Certificates = []tls.Certificate{certificate}
		}
	}
	return nil
}

func (c *config) loginPgdriver(ctx context.Context, socket net.Conn, tlsConfig *tls.Config) (session, error) {
	conn, err := pgdriver.NewConnector(func(to *pgdriver.Config) {
		to.Dialer = func(context.Context, string, string) (net.Conn, error) { return socket, nil }
		to.Addr, to.TLSConfig = socket.RemoteAddr().String(), tlsConfig
		to.User, to.Password, to.Database = c.parsed.User, c.parsed.Password, c.parsed.Database
		to.AppName = c.parsed.RuntimeParams["application_name"]
		to.ReadTimeout, to.WriteTimeout = c.ReadTimeout, c.WriteTimeout
	}).Connect(ctx)
	if err != nil {
		return nil, err
	}
	return conn.(*pgdriver.Conn), nil
}
