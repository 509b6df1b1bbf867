package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"log/slog"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/store/bunstore"
)

// ErrNotMigrated means that the table does not exist or is missing some of this release's
// migrations. [Migrate] applies them.
var ErrNotMigrated = bunstore.ErrNotMigrated

// Options configures [Open] and [OpenDB]. The zero value is a working configuration.
type Options struct {
	// MaxPoolSize is the maximum number of connections for requests, or of read connections on
	// SQLite. Zero means 10. Heartbeats and [CheckMigrations] each open one more on demand.
	MaxPoolSize int

	// User and Password override the credentials in the DSN, so that it need not contain a secret.
	// They don't apply to SQLite.
	User, Password string

	// Pgx makes [OpenDB] connect to PostgreSQL with pgx instead of bun's pgdriver. Server errors
	// are then of type *pgconn.PgError. Set it in new code, because a small keyed write then takes
	// less of the database's CPU time.
	Pgx bool

	// ShortTransactions declares that transactions never wait on anything but the database. On
	// PostgreSQL and MySQL, lock waits then time out after 2 seconds, and the database terminates
	// transactions left idle for 6 seconds, for example by a paused process. Don't run migrations
	// on such a pool.
	ShortTransactions bool

	// Logger is optional. The store never logs the DSN or the content of a record.
	Logger *slog.Logger
}

func (o Options) withDefaults() Options {
	if o.MaxPoolSize <= 0 {
		o.MaxPoolSize = 10
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	return o
}

// Store is a [bunstore.Store] that can own its database.
type Store struct {
	*bunstore.Store
	owned *bun.DB // nil after New
}

// Open connects to a database with [OpenDB] and returns a store backed by it. Closing the store
// closes the connections.
func Open(ctx context.Context, dsn string, options Options) (*Store, error) {
	db, err := OpenDB(ctx, dsn, options)
	if err != nil {
		return nil, err
	}
	s, err := New(db, options)
	if err != nil {
		db.Close()
		return nil, err
	}
	s.owned = db
	return s, nil
}

// New returns a store backed by an already open database, from [OpenDB] or elsewhere; see
// [bunstore.New]. Closing the store leaves the database open. Only Options.Logger is used.
func New(db *bun.DB, options Options) (*Store, error) {
	s, err := bunstore.New(db, bunstore.Options{Logger: options.Logger})
	if err != nil {
		return nil, err
	}
	return &Store{Store: s}, nil
}

// Close makes all later calls fail with store.ErrClosed. If the store was created by [Open], it
// also closes the database.
func (s *Store) Close() error {
	err := s.Store.Close()
	if s.owned != nil {
		err = errors.Join(err, s.owned.Close())
	}
	return err
}

// Migrate creates or upgrades the table; see [bunstore.Migrate].
func Migrate(ctx context.Context, db *bun.DB) error { return bunstore.Migrate(ctx, db) }

// CheckMigrations returns nil if this release can use the database; see [bunstore.CheckMigrations].
func CheckMigrations(ctx context.Context, db *bun.DB) error { return bunstore.CheckMigrations(ctx, db) }

// PrintMigrations writes the SQL of all migrations; see [bunstore.PrintMigrations].
func PrintMigrations(w io.Writer, database string) error {
	return bunstore.PrintMigrations(w, database)
}

// DB returns the transaction of the mutation in ctx, or fallback if there is none; see
// [bunstore.DB]. In two-phase mode, the default, there never is one, so a lock such as FOR UPDATE
// or a multi-statement change needs its own RunInTx on the result.
func DB(ctx context.Context, fallback bun.IDB) bun.IDB { return bunstore.DB(ctx, fallback) }

// Tx returns the same transaction as [DB] for use with database/sql, or nil if there is none; see
// [bunstore.Tx].
func Tx(ctx context.Context) (*sql.Tx, error) { return bunstore.Tx(ctx) }

// OnRollback registers a function that runs if the transaction in ctx is rolled back; see
// [bunstore.OnRollback].
func OnRollback(ctx context.Context, undo func()) bool { return bunstore.OnRollback(ctx, undo) }

// OnCommit registers a function that runs after the transaction in ctx has committed or, if there
// is none, after the handler has succeeded; see [bunstore.OnCommit].
func OnCommit(ctx context.Context, f func(context.Context)) { bunstore.OnCommit(ctx, f) }
