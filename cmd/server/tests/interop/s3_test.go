//go:build interop

package interop_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
)

// TestS3 runs clients with a warehouse in MinIO. They have no storage keys, and get credentials from the catalog.
func TestS3(t *testing.T) {
	interop.SkipIfShort(t)
	t.Parallel()
	minio := testminio.Start(t)
	keys, err := json.Marshal(minio.Properties())
	if err != nil {
		t.Fatal(err)
	}
	run := func(subject interop.Subject, s interop.Suite) {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			s.Env = append(withoutStorageKeys(t), "ONCEBERG_TEST_STORAGE_KEYS="+string(keys)) // for the test of a client with its own keys
			interop.RunSuite(t, subject, s)
		})
	}
	run(onMinIO(minio), interop.Suite{Name: "pyiceberg", AtLeast: 29, Run: interop.PyIcebergTests("--ignore=test_login.py")})
	for _, s := range []interop.Suite{
		{Name: "pyiceberg-vending", AtLeast: 6, Run: interop.Pytest("s3", interop.PyIceberg.Requirements, "test_pyiceberg.py")},
		{Name: "duckdb-vending", AtLeast: 4, Run: interop.Pytest("s3", interop.DuckDB.Requirements, "test_duckdb.py")},
		{Name: "duckdb-1.5-vending", AtLeast: 4, Run: interop.Pytest("s3", interop.OldDuckDB.Requirements, "test_duckdb.py")},
		{Name: "java-vending", AtLeast: 8, Run: func(ctx context.Context, t *testing.T, r interop.Run) ([]report.Test, error) {
			properties := map[string]string{"interop.expired-uri": withExpiredCredentials(t, r.Server.URL)}
			return interop.JUnit(ctx, t, r, properties, interop.Selectors(interop.JavaPackage+"VendingTest", nil)...)
		}},
	} {
		run(onMinIO(minio, writerAndReader(t)...), s)
	}
}

// onMinIO returns our server with a warehouse in a new bucket. It vends credentials.
func onMinIO(minio *testminio.Server, settings ...string) interop.Subject {
	return interop.Subject{Name: "minio", Start: func(t *testing.T, r interop.Run) interop.Server {
		r.Settings = append(settings, minio.Flag(), "--catalog.warehouse", minio.Bucket(t), "--catalog.vending.role", testminio.Role)
		return startOnSQLite(t, r)
	}}
}

// withoutStorageKeys returns environment variables that leave a client with only vended
// credentials.
func withoutStorageKeys(t *testing.T) []string {
	wrong := wrongEndpoint(t)
	return []string{
		"AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_PROFILE=", "AWS_EC2_METADATA_DISABLED=true",
		"AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "AWS_CONFIG_FILE=" + os.DevNull,
		// A client that ignores the vended endpoint must fail, and must not contact AWS.
		"AWS_ENDPOINT_URL=" + wrong, "PYICEBERG_CATALOG__INTEROP__S3__ENDPOINT=" + wrong, "PYICEBERG_CATALOG__INTEROP__S3__REGION=wrong",
	}
}

// wrongEndpoint returns a URL that fails the test if it gets a request.
func wrongEndpoint(t *testing.T) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("a client did not use the vended endpoint: %s %s", r.Method, r.URL.Path)
		w.WriteHeader(http.StatusBadRequest)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// writerAndReader returns settings for the principals writer and reader, whose tokens are their
// names.
func writerAndReader(t *testing.T) []string {
	settings := []string{"--auth.type=tokens"}
	for name, text := range map[string]string{
		"tokens": fmt.Sprintf("%x writer\n%x reader\n", sha256.Sum256([]byte("writer")), sha256.Sum256([]byte("reader"))),
		"rules":  `rules: [{principal: writer, actions: ["*"], namespace: "**"}, {principal: reader, actions: [list, read], namespace: "**"}]`,
	} {
		file := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		settings = append(settings, "--auth."+name+"-file="+file)
	}
	return settings
}

var secretOrExpiry = regexp.MustCompile(`("s3\.(secret-access-key|session-token-expires-at-ms)":)"[^"]*"`)

// withExpiredCredentials returns the URL of a proxy that makes vended credentials expired and
// invalid, except in loadCredentials responses. Real ones last at least 15 minutes.
func withExpiredCredentials(t *testing.T, target string) string {
	proxy := testkit.StartHTTPProxy(t, target)
	isExpired := func(r *http.Request) bool { return !strings.HasSuffix(r.URL.Path, "/credentials") }
	proxy.SetFaultFor(isExpired, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		r.Header.Del("Accept-Encoding")
		response, err := next.Fetch(r)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		response.Body = secretOrExpiry.ReplaceAll(response.Body, []byte(`$1"1"`))
		response.Send(w)
	})
	return proxy.URL
}
