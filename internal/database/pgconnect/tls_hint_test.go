package pgconnect_test

import (
	"database/sql"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/database/pgconnect"
)

// pgx has no error value for a server without TLS, so the hint depends on its message.
func TestServerWithoutTLSGetsHint(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			io.ReadFull(conn, make([]byte, 8)) // SSLRequest
			conn.Write([]byte("N"))
			conn.Close()
		}
	}()

	dsn := "postgres://u@" + listener.Addr().String() + "/c?sslmode=require"
	connector, err := pgconnect.NewConnector(dsn, pgconnect.Options{DialTimeout: time.Minute, ReadTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	if err := db.PingContext(t.Context()); err == nil || !strings.Contains(err.Error(), "sslmode=disable") {
		t.Errorf("got %v, want a hint about sslmode=disable", err)
	}
}
