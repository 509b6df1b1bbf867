// Command app is an ordinary Echo application that also serves an Iceberg catalog from its own
// PostgreSQL tables. See docs/library/handlers.md for a walkthrough.
//
// To try it, point APP_DSN at an empty PostgreSQL database and run this in a clone of onceberg:
//
//	$ export APP_SECRET=only-for-a-trial
//	$ go run ./examples/app -folder /tmp/tables &
//	$ token=$(go run ./examples/app -token-for ana)
//	$ curl http://127.0.0.1:8080/api/v1/namespaces -H "Authorization: Bearer $token"
//	{"namespaces":[],"next-page-token":null}
package main

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	"github.com/uptrace/bun/driver/pgdriver"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:8080", "address to listen on")
	folder := flag.String("folder", "data", "directory for table files")
	user := flag.String("token-for", "", "print a token for this user, and exit")
	flag.Parse()
	secret := []byte(os.Getenv("APP_SECRET"))

	var err error
	switch {
	case len(secret) == 0:
		err = errors.New("set APP_SECRET to the key that signs tokens")
	case *user != "":
		err = printToken(secret, *user)
	case os.Getenv("APP_DSN") == "":
		err = errors.New("set APP_DSN to a database, such as postgres://user@host/app")
	default:
		err = run(context.Background(), *listen, *folder, os.Getenv("APP_DSN"), secret)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, listen, folder, dsn string, secret []byte) (err error) {
	db, err := openDatabase(ctx, dsn)
	if err != nil {
		return err
	}
	defer db.Close()
	e, group := newApp(db, secret)
	closeCatalog, err := mountCatalog(ctx, e, group, db, folder)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeCatalog()) }()

	listener, err := net.Listen("tcp", listen)
	if err != nil {
		return err
	}
	fmt.Println("http://" + listener.Addr().String())
	server := &http.Server{Handler: e, ReadHeaderTimeout: 10 * time.Second}
	return server.Serve(listener)
}

const schema = `
CREATE TABLE IF NOT EXISTS reports (id BIGSERIAL PRIMARY KEY, title TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS namespaces (levels TEXT[] PRIMARY KEY, parent TEXT[] REFERENCES namespaces, properties JSONB NOT NULL);
CREATE TABLE IF NOT EXISTS tables (
	namespace TEXT[] REFERENCES namespaces, name TEXT, metadata_location TEXT NOT NULL, created_by TEXT NOT NULL,
	PRIMARY KEY (namespace, name))`

func newConnector(dsn string) (*pgdriver.Connector, error) {
	opened, err := pgdriver.NewDriver().OpenConnector(dsn)
	if err != nil {
		// Don't wrap the driver's error, which may contain the password.
		return nil, errors.New("APP_DSN is not a URL of PostgreSQL")
	}
	connector := opened.(*pgdriver.Connector)
	// With sslmode=verify-ca and no sslrootcert, pgdriver accepts any publicly trusted certificate,
	// so check the host name too.
	if c := connector.Config().TLSConfig; c != nil && c.VerifyPeerCertificate != nil && c.RootCAs == nil {
		c.InsecureSkipVerify = false
	}
	return connector, nil
}

func openDatabase(ctx context.Context, dsn string) (*bun.DB, error) {
	connector, err := newConnector(dsn)
	if err != nil {
		return nil, err
	}
	db := bun.NewDB(sql.OpenDB(connector), pgdialect.New())
	db.SetMaxOpenConns(20)
	db.SetMaxIdleConns(20)
	if _, err := db.ExecContext(ctx, schema); err != nil {
		return nil, errors.Join(fmt.Errorf("create the tables: %w", err), db.Close())
	}
	return db, nil
}
