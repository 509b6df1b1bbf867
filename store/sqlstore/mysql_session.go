package sqlstore

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// mysqlConnector sets the session variables that the store depends on. The server's defaults, its
// init_connect and the DSN can all change them.
type mysqlConnector struct {
	driver.Connector
	config  *mysql.Config
	options Options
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
	return struct {
		*checkedConn
		driver.NamedValueChecker
	}{&checkedConn{driverConn: conn.(driverConn)}, conn.(driver.NamedValueChecker)}, nil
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
		return mode == "" || slices.Contains(sqldialect.HarmfulMySQLModes, mode)
	})
	modes = append(modes, "STRICT_ALL_TABLES") // reject oversized values instead of truncating them
	assignments := []string{
		"sql_mode = '" + strings.Join(modes, ",") + "'",
		"autocommit = 1",      // otherwise a statement outside a transaction never commits
		"completion_type = 0", // otherwise COMMIT begins a new transaction or disconnects
		// OceanBase rejects any larger number. The cast is for MySQL, where GREATEST returns a
		// decimal that the variable doesn't accept.
		"sql_select_limit = CAST(GREATEST(@@sql_select_limit, 9223372036854775807) AS UNSIGNED)",
		"sql_safe_updates = 0", "unique_checks = 1", "foreign_key_checks = 1",
	}
	// Keep lock waits below the read timeout, so that they fail instead of breaking the connection.
	limits := map[string]time.Duration{"innodb_lock_wait_timeout": 10 * time.Second, "wait_timeout": c.options.frozenSessionTimeout()}
	if c.options.ShortTransactions {
		limits["innodb_lock_wait_timeout"] = shortLockTimeout
		limits["lock_wait_timeout"] = shortLockTimeout
	}
	for name, limit := range limits {
		if c.config.Params[name] == "" {
			assignments = append(assignments, fmt.Sprintf("%[1]s = CAST(LEAST(@@%[1]s, %.0[2]f) AS UNSIGNED)", name, limit.Seconds()))
		}
	}
	statements := []string{"SET " + strings.Join(assignments, ", ")}
	if len(slices.Compact(charsets)) > 1 || !slices.Contains(sqldialect.LosslessMySQLCharsets, charsets[0]) {
		statements = append(statements, "SET NAMES utf8mb4")
	}
	// At the default isolation level, inserts and deletes take gap locks that block other inserts.
	// Use a statement, because no variable for the level exists in all MySQL and MariaDB versions.
	if c.config.Params["transaction_isolation"] == "" && c.config.Params["tx_isolation"] == "" {
		statements = append(statements, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
	}
	return statements
}
