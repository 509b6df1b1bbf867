package sqlstore

import (
	"context"
	"database/sql"
	"strconv"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"

	"github.com/onceberg/onceberg/internal/pgconnect"
)

func openPostgres(ctx context.Context, dsn string, options Options) (*bun.DB, error) {
	connector, err := pgconnect.NewConnector(dsn, pgconnect.Options{
		Pgx:  options.Pgx,
		User: options.User, Password: options.Password,
		DialTimeout: dialTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout,
		DefaultSettings: map[string]string{
			// If a connection is closed while its statement waits for a lock, the server continues to wait,
			// and the session still counts as a connection. This timeout ends it.
			"statement_timeout": strconv.FormatInt(readTimeout.Milliseconds(), 10),
		},
		IdleTransactionTimeout: frozenSessionTimeout,
	})
	if err != nil {
		return nil, &DSNError{err.Error()}
	}
	db := bun.NewDB(sql.OpenDB(connector), pgdialect.New())
	configurePool(db, options)
	return pingOrClose(ctx, db)
}
