package sqlstore

import (
	"context"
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
		Limits: limits,
	})
	if err != nil {
		return nil, &DSNError{err.Error()}
	}
	pool := openPool(sqldialect.Postgres, connector, options.MaxPoolSize, maxIdleTime, sqlpool.Extras{InlineCommit: options.Pgx})
	db, err := pingOrClose(ctx, bun.NewDB(pool, pgdialect.New()))
	var name, encoding string
	// SQL_ASCII stores UTF-8 unchanged. Other encodings reject some characters and sort differently.
	if err == nil && db.QueryRowContext(ctx, "SELECT current_database(), getdatabaseencoding()").Scan(&name, &encoding) == nil &&
		encoding != "UTF8" && encoding != "SQL_ASCII" {
		options.Logger.WarnContext(ctx, "the database's encoding is not UTF8, so requests with non-ASCII text can fail or return "+
			"incomplete results; dump the database and restore it into a UTF8 one", "database", name, "encoding", encoding)
	}
	return db, err
}
