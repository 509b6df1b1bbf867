package bunstore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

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
