package sqlstore

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"

	"github.com/onceberg/onceberg/internal/pgconnect"
	"github.com/onceberg/onceberg/internal/sqldialect"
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
		Preparations:           preparations,
	})
	if err != nil {
		return nil, &DSNError{err.Error()}
	}
	db := bun.NewDB(sql.OpenDB(connector), pgdialect.New())
	configurePool(db, options)
	return pingOrClose(ctx, db)
}

// PostgreSQL needs more time to parse and plan the statements of a keyed request than to run them.
// So each session prepares them at the first use, with PREPARE and EXECUTE. The prepared statements
// of pgdriver have names with a counter. Behind a pooler that changes the session, such a name
// could belong to a different statement. The names here contain a hash of the statement, so the
// worst case is an error, which isTransient handles.

const preparedPrefix = "onceberg_"

// preparations maps the names of prepared statements to their PREPARE statements.
var preparations = map[string]string{}

var namedArgument = regexp.MustCompile(`\?\w+`)

// newPreparedStatement returns a statement that PostgreSQL runs as a prepared statement.
func newPreparedStatement(name, text string) *statement {
	var arguments []string
	body := namedArgument.ReplaceAllStringFunc(text, func(argument string) string {
		if argument == "?now" {
			return nowSQL[sqldialect.Postgres]
		}
		if !slices.Contains(arguments, argument) {
			arguments = append(arguments, argument)
		}
		return fmt.Sprintf("$%d", slices.Index(arguments, argument)+1)
	})
	name = fmt.Sprintf("%s%s_%x", preparedPrefix, name, sha256.Sum256([]byte(body)))[:40]
	preparations[name] = "PREPARE " + name + " AS " + body
	return &statement{text: text, execute: "EXECUTE " + name + " (" + strings.Join(arguments, ", ") + ")"}
}
