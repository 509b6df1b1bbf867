package bunstore_test

import (
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// After a restart of the server, the first call succeeds, because the pool does not use old
// connections.
func TestServerRestarts(t *testing.T) {
	testkit.SkipIfShort(t, "starts a database server three times")
	t.Parallel()
	for name, start := range map[string]func(testing.TB) *testdb.Server{
		"postgres": testdb.NewPostgres,
		"mysql":    testdb.NewMySQL,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			srv := start(t)
			s := open(t, srv.Database(t))
			mustMigrate(t, s)
			claim := newClaim()
			for end, stop := range map[string]func(testing.TB){"stop": srv.Stop, "kill": srv.Kill} {
				claim = newClaim()
				mustReserve(t, s, claim)
				keepConnectionsOpen(t, s)
				stop(t)
				// The processes of a killed PostgreSQL notice a moment later.
				testkit.Wait(t, "calls to fail after "+end, func() bool {
					_, err := s.Reserve(t.Context(), newClaim())
					return err != nil
				})
				srv.Start(t)
				if err := s.Finalize(t.Context(), claim.Key, claim.Token, successOutcome(), claim.Retain); err != nil {
					t.Errorf("%s: Finalize() failed after the restart: %v", end, err)
				}
				if _, err := s.Transact(t.Context(), newClaim(), emptyMutation); err != nil {
					t.Errorf("%s: Transact() failed after the restart: %v", end, err)
				}
			}
			if rec, err := s.Load(t.Context(), claim.Key); err != nil || !rec.Final() {
				t.Errorf("Load() = %+v, %v; want a final record", rec, err)
			}
		})
	}
}

// keepConnectionsOpen fills the pool with idle connections.
func keepConnectionsOpen(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	concurrently(8, func(int) {
		conn, err := s.Base().Conn(t.Context())
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		if err := conn.PingContext(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// If the response to a statement is lost, the store runs it again, and the caller does not notice.
func TestLostResponses(t *testing.T) {
	onServers(t, func(t *testing.T, d database) {
		s, dsn := d.openMigrated(t)
		proxy, proxyDSN := d.server(t).Proxy(t, dsn)
		remote := open(t, proxyDSN)
		claim := newClaim()

		lost := proxy.LoseResponse("INSERT INTO")
		got, err := remote.Reserve(t.Context(), claim)
		<-lost
		if err != nil || !got.Acquired || got.TakenOver {
			t.Fatalf("Reserve() = %+v, %v; want the key acquired without a takeover", got, err)
		}
		lost = proxy.LoseResponse("UPDATE")
		if err := remote.Renew(t.Context(), claim.Key, claim.Token, claim.Lease); err != nil {
			t.Errorf("Renew: %v", err)
		}
		<-lost
		lost = proxy.LoseResponse("UPDATE")
		if err := remote.Finalize(t.Context(), claim.Key, claim.Token, successOutcome(), claim.Retain); err != nil {
			t.Errorf("Finalize: %v", err)
		}
		<-lost
		lost = proxy.LoseResponse("SELECT")
		if rec, err := remote.Load(t.Context(), claim.Key); err != nil || !rec.Final() {
			t.Errorf("Load() = %+v, %v; want a final record", rec, err)
		}
		<-lost
		if rec, err := s.Load(t.Context(), claim.Key); err != nil || rec.Token != claim.Token {
			t.Errorf("Load() = %+v, %v; want a record with token %q", rec, err, claim.Token)
		}
	})
}
