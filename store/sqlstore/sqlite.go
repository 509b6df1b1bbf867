package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/sqlitedialect"
	"modernc.org/sqlite"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// memoryDSN names an in-memory database, which lasts only as long as its connection.
const memoryDSN = ":memory:"

// openSQLite opens a single write connection and a pool of read connections. Writers queue for the
// connection instead of polling the file lock, and WAL mode lets reads proceed during a write.
func openSQLite(ctx context.Context, dsn string, options Options) (*bun.DB, error) {
	if options.User != "" || options.Password != "" {
		return nil, errors.New("SQLite does not support a user or password")
	}
	writes, errWrites := sqliteConnector(dsn, false)
	reads, errReads := sqliteConnector(dsn, true)
	if err := cmp.Or(errWrites, errReads); err != nil {
		return nil, err
	}
	extras := sqlpool.Extras{RefuseCommits: refuseCommits}
	if strings.Contains(dsn, memoryDSN) || strings.Contains(dsn, "mode=memory") {
		return pingOrClose(ctx, bun.NewDB(withSize(sqlpool.Open(sqldialect.SQLite, writes, extras), 1), sqlitedialect.New()))
	}
	extras.Heartbeats = withSize(sql.OpenDB(writes), 1)
	extras.Probes = withSize(sql.OpenDB(probeConnector{writes}), 1)
	extras.Reads = withSize(sql.OpenDB(reads), options.MaxPoolSize)
	writer := withSize(sqlpool.Open(sqldialect.SQLite, writes, extras), 1)
	// The ping creates the file in WAL mode.
	db, err := pingOrClose(ctx, bun.NewDB(writer, sqlitedialect.New(), bun.WithConnResolver(readResolver{extras.Reads})))
	if err != nil {
		path, _, _ := strings.Cut(dsn, "?")
		// The driver's error doesn't name the file.
		return nil, fmt.Errorf("%s: %w", path[strings.Index(path, ":")+1:], err)
	}
	return db, nil
}

func sqliteConnector(dsn string, readOnly bool) (driver.Connector, error) {
	name, err := sqliteURI(dsn, readOnly)
	if err != nil {
		return nil, err
	}
	connector, err := sqlite.NewConnector(name)
	return checkedSQLiteConnector{outageConnector{connector}}, err
}

// sqliteMethods lists the driver's own methods, which applications reach through sql.Conn.Raw.
type sqliteMethods interface {
	sqlite.HookRegisterer
	sqlite.FileControl
	sqlite.DBStatus
	sqlite.AuthorizerRegisterer
	ColumnInfo(query string) ([]sqlite.ColumnInfo, error)
	IsReadOnly(schema string) (bool, error)
	Serialize() ([]byte, error)
	Deserialize([]byte) error
	NewBackup(uri string) (*sqlite.Backup, error)
	NewRestore(uri string) (*sqlite.Backup, error)
}

type checkedSQLiteConnector struct{ driver.Connector }

// Connect implements driver.Connector.
func (c checkedSQLiteConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return struct {
		*checkedConn
		sqliteMethods
	}{&checkedConn{driverConn: conn.(driverConn)}, conn.(sqliteMethods)}, nil
}

// probeConnector opens connections for readiness checks. They wait only briefly for the write lock,
// and spill changes to the file before commit.
type probeConnector struct{ driver.Connector }

// Connect implements driver.Connector.
func (c probeConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}

	const pragmas = "PRAGMA busy_timeout = 100; PRAGMA cache_size = 1; PRAGMA cache_spill = 1"
	if _, err := conn.(driver.ExecerContext).ExecContext(ctx, pragmas, nil); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// refuseCommits implements sqlpool.Extras.RefuseCommits.
func refuseCommits(driverConn any, refuse bool) {
	var hook sqlite.CommitHookFn
	if refuse {
		hook = func() int32 { return 1 }
	}
	driverConn.(sqlite.HookRegisterer).RegisterCommitHook(hook)
}

// readResolver routes bun's SELECT queries outside transactions to the read pool.
type readResolver struct{ *sql.DB }

// ResolveConn implements bun.ConnResolver. A nil result selects the write connection.
func (r readResolver) ResolveConn(_ context.Context, query bun.Query) bun.IConn {
	if _, ok := query.(*bun.SelectQuery); ok {
		return r.DB
	}
	return nil
}

// sqliteURI converts dsn to a URI for the driver, adding defaults for any options that it omits.
//
// Transactions take the write lock when they begin. Otherwise, one that reads first would fail on
// its first write if another had written in between. The busy timeout is short, so that the store
// can check between retries whether the context is done.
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
