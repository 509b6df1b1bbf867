//go:build interop

package interop_test

import (
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// TestOldJava checks that Iceberg 1.6.1 keeps a commit's files after our server's 503.
func TestOldJava(t *testing.T) {
	t.Parallel()
	subject := interop.Subject{Name: "postgres-busy", Start: func(t *testing.T, r interop.Run) interop.Server {
		dsn := testdb.Postgres(t).Database(t)
		// The short timeout turns the test's lock into an outage.
		args := prepareOnceberg(t, r, dsn+"&lock_timeout=200")
		// Unlike startOnceberg, this skips validation, because these 503s depart from the spec.
		url, _ := testproc.Serve(t, interop.ServerCommand(t, buildServer(t), args...))
		return interop.Server{URL: url, Hold: interop.PostgresLocker(dsn)}
	}}
	interop.RunSuite(t, subject, interop.Suite{Name: "java-1.6", AtLeast: 2, Run: interop.JavaTestsWith("1.6.1", "OldClientTest")})
}
