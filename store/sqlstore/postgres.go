package sqlstore

import (
	"context"
	"log/slog"
	"time"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"

	"github.com/onceberg/onceberg/internal/database/pgconnect"
	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

func openPostgres(ctx context.Context, dsn string, options Options) (*bun.DB, error) {
	limits := map[string]time.Duration{
		// If a connection is closed while its statement is waiting for a lock, the server keeps
		// waiting and the session still counts against the pool. This timeout ends the statement
		// before the driver gives up.
		"statement_timeout":                   readTimeout - time.Second,
		"idle_in_transaction_session_timeout": options.frozenSessionTimeout(),
	}
	if options.ShortTransactions {
		limits["lock_timeout"] = shortLockTimeout
	}
	connector, err := pgconnect.NewConnector(dsn, pgconnect.Options{
		Pgx:  options.Pgx,
		User: options.User, Password: options.Password,
		DialTimeout: dialTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout,
		Limits: limits, Logger: options.Logger,
	})
	if err != nil {
		return nil, &DSNError{err.Error()}
	}
	pool := openPool(sqldialect.Postgres, connector, options.MaxPoolSize, maxIdleTime, sqlpool.Extras{Scripts: options.Pgx})
	db, err := pingOrClose(ctx, bun.NewDB(pool, pgdialect.New()))
	if err == nil {
		warnAboutEncoding(ctx, db, options.Logger)
	}
	return db, err
}

// warnAboutEncoding logs a warning if the database rejects some characters or sorts them differently
// than UTF8. SQL_ASCII does neither, because it stores the bytes unchanged.
func warnAboutEncoding(ctx context.Context, db *bun.DB, log *slog.Logger) {
	var name, encoding string
	err := db.QueryRowContext(ctx, "SELECT current_database(), getdatabaseencoding()").Scan(&name, &encoding)
	if err == nil && encoding != "UTF8" && encoding != "SQL_ASCII" {
		log.WarnContext(ctx, "the database's encoding is not UTF8, so requests with non-ASCII text can fail or return "+
			"incomplete results; dump the database and restore it into a UTF8 one", "database", name, "encoding", encoding)
	}
}
