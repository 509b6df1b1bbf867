package testdb

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

// Follow turns a PostgreSQL server into a read-only synchronous standby of primary, replacing its
// data with a base backup. From then on, the primary acknowledges a commit only once the standby
// has it, and its [Server.Database] returns a DSN that lists both servers. Only the test that
// started the servers may call it.
func (s *Server) Follow(tb testing.TB, primary *Server) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	err := errors.Join(s.stopProcess(syscall.SIGKILL), os.RemoveAll(s.dataDir()))
	if err == nil {
		err = s.run(ctx, "pg_basebackup", "--pgdata="+s.dataDir(), "--dbname="+primary.kind.dsn(primary.addr, ""),
			"--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	}
	if err != nil {
		tb.Fatalf("testdb: copy the primary: %v", err)
	}
	s.Start(tb)
	primary.standby = s
	// Set this after the backup. If the standby inherited it, it would wait for a standby of its
	// own once promoted.
	for _, statement := range []string{"ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()"} {
		if err := primary.exec(statement); err != nil {
			tb.Fatalf("testdb: %s: %v", statement, err)
		}
	}
	db, err := primary.openAdmin()
	if err != nil {
		tb.Fatal(err)
	}
	defer db.Close()
	testkit.Wait(tb, "the standby to start streaming", func() bool {
		var state string
		err := db.QueryRowContext(ctx, "SELECT state FROM pg_stat_replication WHERE sync_state = 'sync'").Scan(&state)
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			tb.Fatalf("testdb: check the standby's replication state: %v", err)
		}
		return state == "streaming"
	})
}

// Promote makes a standby the primary. The old primary must be stopped.
func (s *Server) Promote(tb testing.TB) {
	tb.Helper()
	if err := s.exec("SELECT pg_promote()"); err != nil {
		tb.Fatalf("testdb: promote the standby: %v", err)
	}
}
