package node

import (
	"bytes"
	"crypto/tls"
	"errors"
	"sync/atomic"

	"github.com/onceberg/onceberg/cmd/server/internal/reload"
	"github.com/onceberg/onceberg/cmd/server/settings"
)

// certificate is the TLS certificate of the server. A nil certificate means plain HTTP.
type certificate struct {
	source  *reload.Source
	current atomic.Pointer[tls.Certificate]
}

// openCertificate reads the certificate in the settings. It returns nil if there is none.
func openCertificate(s *settings.Settings) (c *certificate, err error) {
	if s.TLS.Cert == "" {
		return nil, nil
	}
	c = new(certificate)
	c.source, err = reload.Open("tls.cert and tls.key", c.load, s.TLS.Cert, s.TLS.Key)
	return c, err
}

// load uses a certificate for new connections, if the key belongs to it.
func (c *certificate) load(contents [][]byte, mayBeTruncated bool) error {
	chain, key := contents[0], contents[1]
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return err
	}
	// Package tls ignores an incomplete certificate at the end, but clients need the whole chain.
	if mayBeTruncated && bytes.Count(chain, []byte("-----BEGIN CERTIFICATE-")) > len(pair.Certificate) {
		return errors.New("a certificate of the chain is incomplete")
	}
	c.current.Store(&pair)
	return nil
}

// reload reads the files again.
func (c *certificate) reload() error {
	if c == nil {
		return nil
	}
	return c.source.Reload()
}

// config returns the TLS configuration of the server, or nil for plain HTTP.
func (c *certificate) config() *tls.Config {
	if c == nil {
		return nil
	}
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.current.Load(), nil },
	}
}
