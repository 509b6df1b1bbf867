package bunstore_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"time"
)

// impatientDialer opens connections on which a commit's read times out as soon as isWaiting returns
// true. A short driver timeout would also interrupt other statements if the machine stalled.
func impatientDialer(isWaiting func() bool) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &impatientConn{Conn: conn, isWaiting: isWaiting}, nil
	}
}

type impatientConn struct {
	net.Conn
	isWaiting    func() bool
	isCommitting bool
}

func (c *impatientConn) Write(p []byte) (int, error) {
	c.isCommitting = bytes.HasSuffix(bytes.TrimRight(p, "\x00"), []byte("COMMIT"))
	return c.Conn.Write(p)
}

func (c *impatientConn) Read(p []byte) (int, error) {
	for c.isCommitting {
		if err := c.SetReadDeadline(time.Now().Add(100 * time.Millisecond)); err != nil {
			return 0, err
		}
		if n, err := c.Conn.Read(p); !errors.Is(err, os.ErrDeadlineExceeded) || c.isWaiting() {
			return n, err
		}
	}
	return c.Conn.Read(p)
}
