// This is the server that docs/library/handlers.md builds from stubs. That page generates the rest
// of its module, so the directory's underscore hides it from the go command.
package main

import (
	"context"
	"crypto/subtle"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
	"github.com/onceberg/onceberg/store/sqlstore"

	"example.com/lake/server"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:8181", "address to listen on")
	flag.Parse()
	if err := run(*listen); err != nil {
		log.Fatal(err)
	}
}

func run(address string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	db, err := sqlstore.OpenDB(ctx, "sqlite:lake.db", sqlstore.Options{Pgx: true}) // or a postgres:// URL
	if err != nil {
		return err
	}
	defer db.Close()
	s, err := server.New(ctx, db)
	if err != nil {
		return err
	}
	// The guard shares the database, and commits each change together with its response.
	config := s.GuardConfig()
	config.Mode = runtime.ModeTransactional
	guard, closeGuard, err := sqlguard.New(ctx, db, config)
	if err != nil {
		return err
	}
	defer closeGuard()

	e := echo.New()
	s.Mount(e, "", guard, authenticate)

	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	fmt.Printf("http://%s\n", listener.Addr())
	failed := make(chan error, 1)
	go func() { failed <- e.Server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return e.Shutdown(context.Background())
	}
}

// authenticate accepts the token in LAKE_TOKEN. Replace it with your own middleware.
func authenticate(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		r := c.Request()
		token := os.Getenv("LAKE_TOKEN")
		if token == "" || subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte("Bearer "+token)) != 1 {
			return echo.ErrUnauthorized
		}
		c.SetRequest(r.WithContext(runtime.WithPrincipal(r.Context(), "admin")))
		return next(c)
	}
}
