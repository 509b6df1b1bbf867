// Command catalog-server is an Iceberg REST catalog with namespaces, tables and views. It stores them
// in SQLite or PostgreSQL, and in a folder with metadata files.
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
	"syscall"
	"time"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:8181", "address to listen on")
	folder := flag.String("folder", "data", "folder for the tables and the SQLite database")
	locations := flag.String("locations", "", "more folders in which clients may create and register tables, separated as in PATH")
	dsn := flag.String("dsn", "", "database, such as postgres://user@host/catalog (default $CATALOG_DSN, or SQLite in the folder)")
	flag.Parse()
	err := errors.New("the server takes only flags; -help lists them")
	if flag.NArg() == 0 {
		err = run(*listen, cmp.Or(*dsn, os.Getenv("CATALOG_DSN")), append([]string{*folder}, filepath.SplitList(*locations)...))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run serves requests until the process gets a signal to stop.
func run(listen, dsn string, folders []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	s, err := openServer(ctx, dsn, folders...)
	if err != nil {
		return err
	}
	defer s.Close()

	listener, err := net.Listen("tcp", listen)
	if err != nil {
		return err
	}
	fmt.Println("http://" + listener.Addr().String())
	httpServer := &http.Server{
		Handler:           s.handler(),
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
