package bunstore_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// Connections go to the host that accepts changes, also after a failover.
func TestFailover(t *testing.T) {
	t.Parallel()
	primary, standby := testdb.NewPostgres(t), testdb.NewPostgres(t)
	standby.Follow(t, primary)
	dsn := primary.Database(t)
	before, parameters, _ := strings.Cut(dsn, "/t_")
	start := strings.Index(before, "@") + 1
	hosts := strings.Split(before[start:], ",")
	// The standby is the first host.
	db := openDB(t, before[:start]+hosts[1]+","+hosts[0]+"/t_"+parameters, sqlstore.Options{})
	if _, err := db.ExecContext(t.Context(), "CREATE TABLE t (i int)"); err != nil {
		t.Fatal(err)
	}
	primary.Kill(t)
	if err := db.PingContext(t.Context()); err == nil {
		t.Error("a connection to the standby")
	}
	standby.Promote(t)
	if _, err := db.ExecContext(t.Context(), "INSERT INTO t VALUES (1)"); err != nil {
		t.Error(err)
	}
}

// The primary dies before the standby has received a commit. Only with an asynchronous standby has the client got a
// success for this commit.
func TestLaggingStandby(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		standbys  string
		timeout   time.Duration
		confirmed bool
	}{
		"synchronous":  {"*", 2 * time.Second, false},
		"asynchronous": {"", time.Minute, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			primary, standby := testdb.NewPostgres(t), testdb.NewPostgres(t)
			standby.Follow(t, primary)
			db := openDB(t, primary.Database(t), sqlstore.Options{})
			for _, statement := range []string{
				"CREATE TABLE t (i int)",
				"ALTER SYSTEM SET synchronous_standby_names = '" + test.standbys + "'",
				"SELECT pg_reload_conf()",
			} {
				if _, err := db.ExecContext(t.Context(), statement); err != nil {
					t.Fatal(err)
				}
			}
			standby.Stop(t)
			ctx, cancel := context.WithTimeout(t.Context(), test.timeout)
			defer cancel()
			_, err := db.ExecContext(ctx, "INSERT INTO t VALUES (1)")
			if confirmed := err == nil; confirmed != test.confirmed {
				t.Errorf("the commit got %v", err)
			}
			primary.Kill(t)
			standby.Start(t)
			standby.Promote(t)
			if n, err := db.NewSelect().Table("t").Count(t.Context()); n != 0 || err != nil {
				t.Errorf("%d commits after the failover, %v", n, err)
			}
		})
	}
}
