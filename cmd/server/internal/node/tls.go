package node

import (
	"bytes"
	"crypto/tls"
	"errors"
	"sync/atomic"

	"github.com/onceberg/onceberg/cmd/server/internal/reload"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

// certificate is the server's reloadable TLS certificate. A nil *certificate means plain HTTP.
type certificate struct {
	source  *reload.Source
	current atomic.Pointer[tls.Certificate]
}

// openCertificate loads the configured certificate, or returns nil if there is none.
func openCertificate(s *settings.Settings) (c *certificate, err error) {
	if s.TLS.Cert == "" {
		return nil, nil
	}
	c = new(certificate)
	c.source, err = reload.Open("tls.cert and tls.key", c.load, s.TLS.Cert, s.TLS.Key)
	return c, err
}

// load switches new connections to the given certificate, provided that the key matches it.
func (c *certificate) load(contents [][]byte, mayBeTruncated bool) error {
	chain, key := contents[0], contents[1]
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return err
	}
	// Package tls ignores a truncated final certificate, but clients need the whole chain.
	if mayBeTruncated && bytes.Count(chain, []byte("-----BEGIN CERTIFICATE-")) > len(pair.Certificate) {
		return errors.New("a certificate in the chain is incomplete")
	}
	c.current.Store(&pair)
	return nil
}

func (c *certificate) reload() error {
	if c == nil {
		return nil
	}
	return c.source.Reload()
}

// config returns the server's TLS configuration, or nil for plain HTTP.
func (c *certificate) config() *tls.Config {
	if c == nil {
		return nil
	}
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.current.Load(), nil },
	}
}
