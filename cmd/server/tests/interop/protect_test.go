//go:build interop

package interop_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
)

// TestProtect runs Java and DuckDB on an ordinary Echo server that has only the manual's Protect snippet.
// Each of their tests gets a new server with one fault: POST /FAULT returns its URL. With the query
// "unprotected", the server lacks these lines.
func TestProtect(t *testing.T) {
	t.Parallel()
	checkDocumentedLines(t)
	minio := testminio.Start(t)
	bucket := minio.Bucket(t)
	servers := interop.Subject{Name: "protect", Start: func(t *testing.T, _ interop.Run) interop.Server {
		starter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s := &plainServer{t: t, name: r.URL.Path[1:], isProtected: !r.URL.Query().Has("unprotected")}
			url, err := s.start(minio.Endpoint, bucket)
			if err != nil {
				t.Errorf("start the server for %s: %v", r.URL, err)
			}
			io.WriteString(w, url)
		}))
		t.Cleanup(starter.Close)
		return interop.Server{URL: starter.URL}
	}}
	for _, s := range []interop.Suite{
		{Name: "java", AtLeast: 17, Run: runProtectTest},
		{Name: "duckdb", AtLeast: 11, Run: interop.Pytest("engines", interop.DuckDB.Requirements, "test_duckdb_protect.py")},
		{Name: "duckdb-1.5", AtLeast: 11, Run: interop.Pytest("engines", interop.OldDuckDB.Requirements, "test_duckdb_protect.py")},
	} {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			s.Env = withoutStorageKeys(t)
			interop.RunSuite(t, servers, s)
		})
	}
}

// runProtectTest uses the first Java release that retries after a broken connection. The tests run
// concurrently, because a retry after a crash has to wait out the lease.
func runProtectTest(ctx context.Context, t *testing.T, r interop.Run) ([]report.Test, error) {
	classPath, err := interop.ClassPathWith(ctx, r, "1.12.0")
	if err != nil {
		return nil, err
	}
	const parallel = "junit.jupiter.execution.parallel."
	return interop.JUnitOn(ctx, t, r, classPath, map[string]string{
		parallel + "enabled": "true", parallel + "mode.default": "concurrent",
		parallel + "config.strategy": "fixed", parallel + "config.fixed.parallelism": "16",
	}, interop.Selectors(interop.JavaPackage+"ProtectTest", nil)...)
}

// checkDocumentedLines checks that the server uses the manual's code for an authenticated group,
// with an empty Config.
func checkDocumentedLines(t *testing.T) {
	const page = "docs/library/existing-server.md"
	for _, line := range []string{
		".Use(echov4.Middleware(guard, runtime.IcebergOperations()))",
		"echov4.Protect(e, guard)",
		", runtime.Config{})",
	} {
		for _, file := range []string{page, "cmd/server/tests/interop/protect_server_test.go"} {
			if !strings.Contains(repositoryFile(t, file), line) {
				t.Fatalf("%s lacks %s", file, line)
			}
		}
	}
}
