package pgconnect_test

import (
	"errors"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/database/pgconnect"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

// Behind a pooler, no setting reaches the sessions of other clients.
func TestSettingsBehindPgBouncer(t *testing.T) {
	t.Parallel()
	direct := testdb.Postgres(t).Database(t)
	admin := open(t, direct, pgconnect.Options{})
	must(admin.Exec("ALTER DATABASE " + evaluate(admin, "current_database()") + " SET search_path = prod"))
	pooled := testdb.PgBouncer(t, direct)
	onBothDrivers(t, func(t *testing.T, options pgconnect.Options) {
		for _, setting := range []string{"search_path=staging", "search_path=public", "options=-csearch_path%3Dstaging", "role=x", "synchronous_commit=remote_apply"} {
			if got := evaluate(open(t, pooled+"&"+setting, options), "1"); !strings.Contains(got, "ALTER ROLE") {
				t.Errorf("query with %s returned %q, want an error that suggests ALTER ROLE", setting, got)
			}
		}
		db := open(t, pooled+"&search_path=prod&lock_timeout=7s", options)
		const settings = "concat_ws(' ', current_setting('search_path'), current_setting('lock_timeout'), current_setting('statement_timeout'))"
		var inside string
		tx := must(db.Begin())
		must(0, errors.Join(tx.QueryRow("SELECT "+settings).Scan(&inside), tx.Commit()))
		if outside := evaluate(db, settings); inside != "prod 7s 30s" || outside != "prod 0 0" {
			t.Errorf("in a transaction: %s; afterwards: %s", inside, outside)
		}
		if options.Pgx && must(must(db.Exec("SELECT WHERE "+settings+" = $1", inside)).RowsAffected()) != 1 {
			t.Error("a single change has no timeouts")
		}
	})
	if err := open(t, pooled+"&search_path=staging&pool_mode=session", pgconnect.Options{}).Ping(); err != nil {
		t.Error(err)
	}
}

func TestRotatedPasswordFile(t *testing.T) {
	t.Parallel()
	dsn := testdb.Postgres(t).Database(t)
	admin, address, file := open(t, dsn, pgconnect.Options{}), must(url.Parse(dsn)), t.TempDir()+"/pgpass"
	must(admin.Exec("CREATE ROLE rotated LOGIN"))
	defer admin.Exec("DROP ROLE rotated")
	address.User = url.User("rotated")
	onBothDrivers(t, func(t *testing.T, options pgconnect.Options) {
		db := open(t, address.String()+"&passfile="+file, options)
		db.SetMaxIdleConns(0)
		for _, password := range []string{"one", "two"} {
			must(admin.Exec("ALTER ROLE rotated PASSWORD '" + password + "'"))
			must(0, os.WriteFile(file, []byte("*:*:*:rotated:"+password), 0o600))
			if err := db.Ping(); err != nil {
				t.Error(err)
			}
		}
	})
}
