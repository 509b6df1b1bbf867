//go:build gcs && azure

// Package clouds tests the catalog server against each kind of object store: Azurite for Azure
// Storage, fake-gcs-server for Google Cloud Storage, and MinIO and SeaweedFS for S3. ".ci/run
// clouds" installs them and runs the tests.
package clouds

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// withoutMetadataLookup lists environment variables that keep the SDKs from looking up cloud
// instance credentials.
var withoutMetadataLookup []string

func TestMain(m *testing.M) {
	// Google's SDKs cannot disable the lookup, but it can be pointed at another address.
	var lookups atomic.Int64
	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		lookups.Add(1)
		w.WriteHeader(http.StatusNotFound)
	}))
	address := metadata.Listener.Addr().String()
	withoutMetadataLookup = []string{
		"GCE_METADATA_HOST=" + address, "GCE_METADATA_ROOT=" + address, "AZURE_POD_IDENTITY_AUTHORITY_HOST=" + metadata.URL,
		"AWS_EC2_METADATA_DISABLED=true", "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "AWS_CONFIG_FILE=" + os.DevNull,
	}
	for _, variable := range withoutMetadataLookup {
		name, value, _ := strings.Cut(variable, "=")
		os.Setenv(name, value)
	}
	code := testproc.Main(m).Run()
	metadata.Close()
	if lookups.Load() > 0 {
		fmt.Fprintln(os.Stderr, "an SDK has looked for the credentials of the machine")
		code = 1
	}
	os.Exit(code)
}

// TestStores runs every test against every store. Each test uses its own directory in the bucket.
func TestStores(t *testing.T) {
	for name, start := range map[string]func(*testing.T) *objectStore{
		"Azurite": startAzurite, "fake-gcs-server": startFakeGCS, "MinIO": startMinIO, "SeaweedFS": startSeaweedFS,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := start(t)
			for name, test := range map[string]func(*testing.T, *objectStore){
				"catalog suite": testCatalogSuite, "suite for keys": testSuiteForKeys, "PyIceberg": testPyIceberg,
				"statuses": testStatuses, "exact keys": testExactKeys, "escaped keys": testEscapedKeys,
				"forbidden keys": testForbiddenKeys, "backslash": testBackslash, "seek": testSeek, "purge": testPurgeWithBackslash,
			} {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					test(t, store)
				})
			}
		})
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
