// Command catalog-server is an Iceberg REST catalog. It tracks namespaces, tables and views in
// SQLite or PostgreSQL, and stores their metadata files in a local directory.
package main

//go:generate go tool gen

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:8181", "address to listen on")
	folder := flag.String("folder", "data", "folder for the tables and the SQLite database")
	locations := flag.String("locations", "", "more folders in which clients may create and register tables, separated as in PATH")
	dsn := flag.String("dsn", "", "database, such as postgres://user@host/catalog (default $CATALOG_DSN, or SQLite in the folder)")
	maxWork := flag.Int64("limits.work", 128, "MiB of request bodies and metadata in progress; the default suits a process with 1 GiB")
	flag.Parse()
	if flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "the server takes only flags; -help lists them")
		os.Exit(1)
	}

	*maxWork = min(*maxWork, 1<<40) // more would overflow when converted to bytes
	database := cmp.Or(*dsn, os.Getenv("CATALOG_DSN"))
	folders := append([]string{*folder}, filepath.SplitList(*locations)...)
	if err := run(*listen, database, *maxWork<<20, folders); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run serves requests until the process receives a shutdown signal.
func run(listen, dsn string, maxWork int64, folders []string) error {
	if os.Getenv("GOMEMLIMIT") == "" { // without a limit, the heap grows to twice its live data
		debug.SetMemoryLimit(256<<20 + 3*maxWork)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	s, err := openServer(ctx, dsn, folders...)
	if err != nil {
		return err
	}
	defer s.Close()
	fmt.Fprintln(os.Stderr, "Using database", cmp.Or(sqlstore.DescribeDSN(dsn), "sqlite:"+filepath.Join(folders[0], sqliteFile)))

	listener, err := net.Listen("tcp", listen)
	if err != nil {
		return err
	}
	fmt.Println("http://" + listener.Addr().String())
	httpServer := &http.Server{
		Handler:           s.withHealth(metadata.LimitRequests(s.handler(), maxWork)),
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       time.Minute, // for the whole request
	}

	failed := make(chan error, 1)
	go func() { failed <- httpServer.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		stop() // a second signal ends the process at once
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		return errors.Join(httpServer.Shutdown(ctx), httpServer.Close())
	}
}

// withHealth adds two unauthenticated probes: /healthz reports that the process is running, and
// /readyz also checks the database.
func (s *server) withHealth(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/healthz":
			fmt.Fprintln(w, "ok")
		case "/readyz":
			if err := s.pools.check(r.Context()); err != nil {
				http.Error(w, "the database is unavailable", http.StatusServiceUnavailable)
				return
			}
			fmt.Fprintln(w, "ok")
		default:
			next.ServeHTTP(w, r)
		}
	})
}
