package pgconnect_test

import (
	"database/sql"
	"errors"
	"net"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/database/pgconnect"
)

// Both hosts lead to the real server, but only the first can be made unresponsive.
const firstHost, secondHost = "first.test:5432", "second.test:5432"

// network provides sockets whose deadlines follow synctest's fake clock. That clock stands still
// while a socket waits for the real server, so only a wait for an unresponsive host can time out.
type network struct {
	isSilent atomic.Bool
	dials    atomic.Int64
}

// open opens a pool on dsn's server, reached through the names in hosts.
func (n *network) open(t *testing.T, dsn, hosts string, options pgconnect.Options) *sql.DB {
	server := must(url.Parse(dsn)).Host
	connector := must(pgconnect.NewConnector(strings.Replace(dsn, server, hosts, 1), options))
	pgconnect.SetDial(connector, func(address string) (net.Conn, error) {
		n.dials.Add(1)
		conn, err := net.Dial("tcp", server)
		if err != nil {
			return nil, err
		}
		silence, _ := net.Pipe()
		return &socket{TCPConn: conn.(*net.TCPConn), silence: silence, isSilent: func() bool {
			return address == firstHost && n.isSilent.Load()
		}}, nil
	})
	db := sql.OpenDB(connector)
	t.Cleanup(func() { db.Close() })
	return db
}

type socket struct {
	*net.TCPConn
	isSilent     func() bool
	silence      net.Conn // a pipe without data, whose Read ends at the deadline
	readDeadline atomic.Pointer[time.Time]
}

func (s *socket) Read(p []byte) (int, error) {
	if s.isSilent() {
		return s.silence.Read(p)
	}
	if deadline := s.readDeadline.Load(); deadline != nil && !deadline.IsZero() && time.Until(*deadline) <= 0 {
		return 0, os.ErrDeadlineExceeded
	}
	return s.TCPConn.Read(p)
}

func (s *socket) SetReadDeadline(deadline time.Time) error {
	s.readDeadline.Store(&deadline)
	return s.silence.SetReadDeadline(deadline)
}

func (s *socket) SetDeadline(deadline time.Time) error { return s.SetReadDeadline(deadline) }

// SetWriteDeadline does nothing, because the tests' small messages never block.
func (s *socket) SetWriteDeadline(time.Time) error { return nil }

func (s *socket) Close() error { return errors.Join(s.silence.Close(), s.TCPConn.Close()) }
