package bunstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

const (
	// failIf starts a condition that is true, or that overflows if the expression after it is true.
	failIf = `0 < 18446744073709551615 + `
	// isClockStopped is true after SET timestamp, which stops NOW and UTC_TIMESTAMP, but not SYSDATE. It is also true for a slow
	// statement, so the store does not check again after it has reset the clock. SYSDATE cannot be the store's clock,
	// because it has the session's time zone, in which an hour can occur twice.
	isClockStopped = `(?is_repaired = FALSE AND TIMESTAMPDIFF(SECOND, NOW(6), SYSDATE(6)) <> 0)`
	// mayNotCommit is true if a statement outside of a transaction might not be committed.
	mayNotCommit = `@@autocommit = 0 OR @@completion_type <> 'NO_CHAIN'`
	// isolateNextStatement keeps uncommitted changes away from the next statement, and leaves the session's isolation level.
	isolateNextStatement = `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ`
)

// restoreAutocommit ends the transaction that a handler's settings have left open, and resets these settings.
var restoreAutocommit = []string{"SET completion_type = 0, autocommit = 1", "COMMIT"}

// readMySQLSession returns the database of the store as an identifier, and sets the statements and conditions of ses.
func (s *Store) readMySQLSession(ctx context.Context, conn sqlpool.Conn, ses *session) (database string, err error) {
	// read returns "" for NULL, and if the server does not know the expression. Their names differ between its versions.
	read := func(expression string) string {
		var value sql.NullString
		_, failure := s.pool.QueryRow(ctx, conn, sqlpool.Statement{Text: "SELECT " + expression + " LIMIT 1"}, &value)
		if failure == nil {
			return value.String
		}
		if ctx.Err() != nil || s.dialect.IsUnavailable(failure) {
			err = failure
		}
		return value.String
	}
	quote := func(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
	if _, err := s.pool.QueryRow(ctx, conn, sqlpool.Statement{Text: "SELECT DATABASE() LIMIT 1"}, &database); err != nil {
		return "", err
	}
	ses.restore = []string{"SET timestamp = DEFAULT"}
	switch role := read("CURRENT_ROLE()"); {
	case strings.HasPrefix(role, "`"): // MySQL returns a list of identifiers, and MariaDB a name
		ses.restore = append(ses.restore, "SET ROLE "+role)
	case role != "" && role != "NONE":
		ses.restore = append(ses.restore, "SET ROLE "+quote(role))
	}
	if read("@@transaction_read_only + 0") == "0" || read("@@tx_read_only + 0") == "0" {
		ses.allowWrites = []string{"SET SESSION TRANSACTION READ WRITE"}
	}
	// A replica repeats a logged statement with the original timestamp. If it lags, the check would stop its replication.
	ses.stoppedClock = isClockStopped
	if read("@@binlog_format") == "STATEMENT" {
		ses.stoppedClock = "FALSE"
	}
	ses.cleanRead = "TRUE"
	for _, isolation := range []string{"@@transaction_isolation", "@@tx_isolation"} {
		if read(isolation) != "" {
			ses.cleanRead = failIf + `(?is_repaired = FALSE AND ` + isolation + ` = 'READ-UNCOMMITTED')`
			break
		}
	}
	return quote(database), err
}

// checkMySQLSession returns an error if the connections of a MySQL pool would lose or change records.
// That can only happen to a pool that OpenDB has not opened.
func checkMySQLSession(ctx context.Context, db *bun.DB) error {
	if pool, err := sqlpool.Of(db); err != nil || pool.Dialect != sqldialect.MySQL || pool.IsOwn {
		return nil
	}
	var autocommit bool
	var completion, sqlMode, charset string
	err := db.QueryRowContext(ctx, "SELECT @@autocommit, @@completion_type, @@sql_mode, @@character_set_client LIMIT 1").
		Scan(&autocommit, &completion, &sqlMode, &charset)
	if err != nil {
		return fmt.Errorf("store: read the session variables: %w", err)
	}
	var needed []string
	if !autocommit {
		needed = append(needed, "autocommit=1")
	}
	if completion != "NO_CHAIN" {
		needed = append(needed, "completion_type=0")
	}
	for mode := range strings.SplitSeq(sqlMode, ",") {
		if slices.Contains(sqldialect.HarmfulMySQLModes, mode) {
			needed = append(needed, "a sql_mode without "+mode)
		}
	}
	if !slices.Contains(sqldialect.LosslessMySQLCharsets, charset) && !strings.HasPrefix(charset, "utf8") {
		needed = append(needed, "charset=utf8mb4")
	}
	if len(needed) > 0 {
		return fmt.Errorf("store: the MySQL connections need %s; change the DSN, or use OpenDB", strings.Join(needed, " and "))
	}
	return nil
}
