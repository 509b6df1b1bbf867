package sqlstore

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect"
)

// harmfulModes are the values of sql_mode that change the meaning of the store's statements: of
// backslashes and empty strings in bun's literals, and of the order of assignments.
var harmfulModes = []string{"NO_BACKSLASH_ESCAPES", "EMPTY_STRING_IS_NULL", "SIMULTANEOUS_ASSIGNMENT", "ORACLE"}

// losslessCharsets return any text as it was written. A connection keeps latin1, because utf8mb4
// would read the text of earlier connections differently.
var losslessCharsets = []string{"utf8mb4", "latin1", "binary"}

// mysqlConnector sets the session variables that the store depends on. The server's defaults, its
// init_connect and the DSN can all change them.
type mysqlConnector struct {
	driver.Connector
	config *mysql.Config
}

// Connect implements driver.Connector.
func (c mysqlConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.configureSession(ctx, conn); err != nil {
		conn.Close()
		return nil, fmt.Errorf("set the session variables: %w", err)
	}
	return conn, nil
}

func (c mysqlConnector) configureSession(ctx context.Context, conn driver.Conn) error {
	rows, err := conn.(driver.QueryerContext).QueryContext(ctx,
		"SELECT @@sql_mode, @@character_set_client, @@character_set_connection, @@character_set_results LIMIT 1", nil)
	if err != nil {
		return err
	}
	values := make([]driver.Value, 4)
	err = rows.Next(values)
	texts := make([]string, len(values))
	for i, value := range values { // the values are valid only until Close
		texts[i] = fmt.Sprintf("%s", value)
	}
	if err := errors.Join(err, rows.Close()); err != nil {
		return err
	}
	for _, statement := range c.sessionStatements(texts[0], texts[1:]) {
		if _, err := conn.(driver.ExecerContext).ExecContext(ctx, statement, nil); err != nil {
			return err
		}
	}
	return nil
}

func (c mysqlConnector) sessionStatements(sqlMode string, charsets []string) []string {
	modes := slices.DeleteFunc(strings.Split(sqlMode, ","), func(mode string) bool {
		return mode == "" || slices.Contains(harmfulModes, mode)
	})
	modes = append(modes, "STRICT_ALL_TABLES") // a value that does not fit must fail instead of being cut
	assignments := []string{
		"sql_mode = '" + strings.Join(modes, ",") + "'",
		"autocommit = 1",      // a statement outside of a transaction would never be committed
		"completion_type = 0", // COMMIT would begin another transaction, or close the connection
		"sql_select_limit = 18446744073709551615",
		"sql_safe_updates = 0", "unique_checks = 1", "foreign_key_checks = 1",
	}
	if c.config.Params["wait_timeout"] == "" {
		assignments = append(assignments, fmt.Sprintf("wait_timeout = CAST(LEAST(@@wait_timeout, %.0f) AS UNSIGNED)", frozenSessionTimeout.Seconds()))
	}
	statements := []string{"SET " + strings.Join(assignments, ", ")}
	if len(slices.Compact(charsets)) > 1 || !slices.Contains(losslessCharsets, charsets[0]) {
		statements = append(statements, "SET NAMES utf8mb4")
	}
	// At the default level, inserts and deletes lock the gaps between keys, and other inserts wait.
	// No variable for the level exists in all versions of MySQL and MariaDB.
	if c.config.Params["transaction_isolation"] == "" && c.config.Params["tx_isolation"] == "" {
		statements = append(statements, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
	}
	return statements
}

// checkMySQLSession returns an error if the connections of a MySQL pool would lose or change records.
// That can only happen to a pool that OpenDB has not opened.
func checkMySQLSession(ctx context.Context, db *bun.DB) error {
	if db.Dialect().Name() != dialect.MySQL {
		return nil
	}
	var autocommit bool
	var completion, sqlMode, charset string
	err := db.QueryRowContext(ctx, "SELECT @@autocommit, @@completion_type, @@sql_mode, @@character_set_client LIMIT 1").
		Scan(&autocommit, &completion, &sqlMode, &charset)
	if err != nil {
		return fmt.Errorf("sqlstore: read the session variables: %w", err)
	}
	var needed []string
	if !autocommit {
		needed = append(needed, "autocommit=1")
	}
	if completion != "NO_CHAIN" {
		needed = append(needed, "completion_type=0")
	}
	for mode := range strings.SplitSeq(sqlMode, ",") {
		if slices.Contains(harmfulModes, mode) {
			needed = append(needed, "a sql_mode without "+mode)
		}
	}
	if !slices.Contains(losslessCharsets, charset) && !strings.HasPrefix(charset, "utf8") {
		needed = append(needed, "charset=utf8mb4")
	}
	if len(needed) > 0 {
		return fmt.Errorf("sqlstore: the MySQL connections need %s; change the DSN, or use OpenDB", strings.Join(needed, " and "))
	}
	return nil
}
