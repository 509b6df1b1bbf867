package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/sqlitedialect"
	_ "modernc.org/sqlite" // the driver "sqlite"

	"github.com/onceberg/onceberg/internal/sqldialect"
)

// memoryDSN is a database that exists as long as its connection.
const memoryDSN = ":memory:"

// openSQLite opens a single connection for writes and a pool for reads. Writers wait for the
// connection in order instead of polling the file. In WAL mode, reads can run during a write.
func openSQLite(ctx context.Context, dsn string, options Options) (*bun.DB, error) {
	if options.User != "" || options.Password != "" {
		return nil, errors.New("SQLite has no user and no password")
	}
	name, err := sqliteURI(dsn, false)
	if err != nil {
		return nil, err
	}
	writer, err := sql.Open("sqlite", name)
	if err != nil {
		return nil, err
	}
	writer.SetMaxOpenConns(1)
	if strings.Contains(dsn, memoryDSN) || strings.Contains(dsn, "mode=memory") {
		return pingOrClose(ctx, bun.NewDB(writer, sqlitedialect.New()))
	}
	if err := writer.PingContext(ctx); err != nil { // creates the file in WAL mode
		writer.Close()
		path, _, _ := strings.Cut(dsn, "?")
		return nil, fmt.Errorf("%s: %w", path[strings.Index(path, ":")+1:], err) // the error does not name the file
	}
	name, err = sqliteURI(dsn, true)
	if err != nil {
		writer.Close()
		return nil, err
	}
	reader, err := sql.Open("sqlite", name)
	if err != nil {
		writer.Close()
		return nil, err
	}
	reader.SetMaxOpenConns(options.MaxPoolSize)
	reader.SetMaxIdleConns(options.MaxPoolSize)
	return bun.NewDB(writer, sqlitedialect.New(), bun.WithConnResolver(readResolver{reader})), nil
}

// readResolver sends reads outside of transactions to the pool for reads: the SELECT queries of
// bun, and raw queries with a context from sqldialect.MarkRead.
type readResolver struct{ *sql.DB }

// ResolveConn implements bun.ConnResolver. Nil is the connection for writes.
func (r readResolver) ResolveConn(ctx context.Context, query bun.Query) bun.IConn {
	if _, ok := query.(*bun.SelectQuery); ok || sqldialect.IsRead(ctx) {
		return r.DB
	}
	return nil
}

// sqliteURI returns the URI for the driver. It adds the default of each option that the DSN does not
// set.
//
// A transaction locks the database when it begins. Otherwise, a transaction that reads first would
// fail at its first write after a concurrent write. The busy timeout is short, so that the store
// notices between two attempts if the context is done.
func sqliteURI(dsn string, readOnly bool) (string, error) {
	path, query, _ := strings.Cut(dsn, "?")
	if dsn == memoryDSN {
		path = "file:" + memoryDSN
	}
	if rest, ok := strings.CutPrefix(path, "sqlite:"); ok {
		path = "file:" + rest
	}
	params, err := url.ParseQuery(query)
	if err != nil {
		return "", dsnSyntaxError("SQLite")
	}
	pragmas := []string{"busy_timeout(1000)", "journal_mode(WAL)", "synchronous(FULL)"}
	if readOnly {
		pragmas = []string{"busy_timeout(1000)", "query_only(1)"}
	} else {
		params.Set("_txlock", "immediate")
	}
	for _, pragma := range pragmas {
		name, _, _ := strings.Cut(pragma, "(")
		if !slices.ContainsFunc(params["_pragma"], func(given string) bool {
			return strings.HasPrefix(strings.ToLower(strings.TrimSpace(given)), name)
		}) {
			params.Add("_pragma", pragma)
		}
	}
	return path + "?" + params.Encode(), nil
}
