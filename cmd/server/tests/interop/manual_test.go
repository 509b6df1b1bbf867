//go:build interop

package interop_test

import (
	"fmt"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/testminio"
	"github.com/onceberg/onceberg/internal/testkit/interop"
)

// TestSnippets runs the snippets of docs/server/clients.md for Spark and Trino. It replaces only addresses and secrets.
func TestSnippets(t *testing.T) {
	interop.SkipIfShort(t)
	run := func(t *testing.T, subject interop.Subject, requirements, test string) {
		interop.RunSuite(t, subject, interop.Suite{Name: test, AtLeast: 1, Run: interop.Pytest("engines", requirements, "test_manual.py::test_"+test)})
	}
	local := interop.Subject{Name: "manual", Start: startOnSQLite}
	t.Run("spark", func(t *testing.T) { run(t, local, interop.Spark.Requirements, "spark") })
	t.Run("trino", func(t *testing.T) {
		t.Setenv("TRINO_URL", startTrino(t, ""))
		run(t, local, trinoRequirements, "trino")
		minio := testminio.Start(t)
		t.Setenv("ONCEBERG_TEST_S3_ENDPOINT", string(minio.Endpoint))
		t.Setenv("ONCEBERG_TEST_S3_REGION", testminio.Region)
		clients := write(t, t.TempDir(), "clients", fmt.Sprintf("CLIENT-ID %s trino\n", digest("SECRET")))
		run(t, onMinIO(minio, "--auth.type=tokens", "--auth.clients-file="+clients), trinoRequirements, "trino_with_login_and_s3")
	})
}
