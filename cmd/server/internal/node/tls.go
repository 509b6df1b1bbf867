package node

import (
	"crypto/tls"
	"fmt"
	"sync/atomic"

	"github.com/onceberg/onceberg/cmd/server/settings"
)

// certificate is the TLS certificate of the server. A nil certificate means plain HTTP.
type certificate struct {
	certFile, keyFile string
	current           atomic.Pointer[tls.Certificate]
}

// openCertificate reads the certificate in the settings. It returns nil if there is none.
func openCertificate(s *settings.Settings) (*certificate, error) {
	if s.TLS.Cert == "" {
		return nil, nil
	}
	c := &certificate{certFile: s.TLS.Cert, keyFile: s.TLS.Key}
	return c, c.reload()
}

// reload reads the files again. New connections use the new certificate.
func (c *certificate) reload() error {
	if c == nil {
		return nil
	}
	pair, err := tls.LoadX509KeyPair(c.certFile, c.keyFile)
	if err != nil {
		return fmt.Errorf("tls.cert and tls.key: %w", err)
	}
	c.current.Store(&pair)
	return nil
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
