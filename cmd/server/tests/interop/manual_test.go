//go:build interop

package interop_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit/interop"
)

// TestSnippets runs the snippets of docs/engines.md through the proxy, except those for Flink and
// ClickHouse. It replaces only addresses and secrets.
func TestSnippets(t *testing.T) {
	interop.SkipIfShort(t)
	run := func(t *testing.T, subject interop.Subject, requirements, test string) {
		interop.RunSuite(t, subject, interop.Suite{Name: test, AtLeast: 1, Run: interop.Pytest("engines", requirements, "test_manual.py::test_"+test)})
	}
	local := behindProxy(interop.Subject{Name: "manual", Start: startOnSQLite})
	clients := write(t, t.TempDir(), "clients", fmt.Sprintf("CLIENT-ID %s engine\n", digest("SECRET")))
	login := []string{"--auth.type=tokens", "--auth.clients-file=" + clients, "--auth.token-key-file=" + write(t, t.TempDir(), "token-key", digest("KEY"))}
	t.Run("pyiceberg", func(t *testing.T) { run(t, local, interop.PyIceberg.Requirements, "pyiceberg") })
	t.Run("duckdb", func(t *testing.T) {
		run(t, local, interop.DuckDB.Requirements, "duckdb")
		withLogin := interop.Subject{Name: "manual", Start: func(t *testing.T, r interop.Run) interop.Server {
			r.Settings = login
			return startOnSQLite(t, r)
		}}
		run(t, behindProxy(withLogin), interop.DuckDB.Requirements, "duckdb_with_login")
	})
	t.Run("spark", func(t *testing.T) { run(t, local, interop.Spark.Requirements, "spark") })
	t.Run("trino", func(t *testing.T) {
		t.Setenv("TRINO_URL", startTrino(t, ""))
		run(t, local, interop.Trino.Requirements, "trino")
		minio := testminio.Start(t)
		t.Setenv("ONCEBERG_TEST_S3_ENDPOINT", string(minio.Endpoint))
		t.Setenv("ONCEBERG_TEST_S3_REGION", testminio.Region)
		run(t, onMinIO(minio, login...), interop.Trino.Requirements, "trino_with_login_and_s3")
		run(t, behindProxy(onMinIO(minio, login...)), interop.Trino.Requirements, "trino_with_login_and_s3")
	})
}

// behindProxy puts cmd/proxy in front of a subject. The network between them loses the first
// response to each mutation and every other token response.
func behindProxy(s interop.Subject) interop.Subject {
	return interop.Subject{Name: "proxy-" + s.Name, Start: func(t *testing.T, r interop.Run) interop.Server {
		var keys sync.Map
		var tokens atomic.Int64
		path := newLossyPath(t, s.Start(t, r).URL, true)
		path.network.SetFaultFor(func(q *http.Request) bool {
			if strings.HasSuffix(q.URL.Path, "/oauth/tokens") {
				return tokens.Add(1)%2 == 1
			}
			_, isRetry := keys.LoadOrStore(q.Header.Get("Idempotency-Key"), true)
			return !isRetry && changesCatalog(q)
		}, faultproxy.DropResponse)
		return interop.Server{URL: path.url}
	}}
}
