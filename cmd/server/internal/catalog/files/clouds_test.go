//go:build gcs && azure

package files_test

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	iceio "github.com/apache/iceberg-go/io"
	_ "github.com/apache/iceberg-go/io/gocloud/azure"
	"github.com/apache/iceberg-go/io/gocloud/blobfs"
	_ "github.com/apache/iceberg-go/io/gocloud/gcs"
	_ "github.com/apache/iceberg-go/io/gocloud/s3"
	"gocloud.dev/blob/azureblob"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

const gcsRoot, azureRoot = "gs://bucket/", "abfss://container@account.test/"

// cloudStore returns a store whose AWS, Google and Azure SDKs send all requests to handler.
func cloudStore(t *testing.T, handler http.HandlerFunc) *files.Store {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	t.Setenv("GCE_METADATA_HOST", server.Listener.Addr().String())
	return files.NewStore(map[string]string{
		"s3.endpoint": server.URL, "s3.region": "us-east-1", "s3.access-key-id": "key", "s3.secret-access-key": "secret",
		"gcs.endpoint": server.URL + "/storage/v1/", "gcs.no-auth": "true",
		"adls.connection-string.account": "AccountName=account;AccountKey=a2V5;BlobEndpoint=" + server.URL,
	})
}

// Only the code for a missing object makes a file missing. The name of each file selects the response.
func TestCloudErrors(t *testing.T) {
	store := cloudStore(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/storage/v1/b/bucket/o" { // the list shows that the bucket exists
			io.WriteString(w, "{}")
			return
		}
		number, code, _ := strings.Cut(path.Base(r.URL.Path), "-")
		status, err := strconv.Atoi(number)
		if err != nil {
			<-r.Context().Done()
			return
		}
		w.Header().Set("X-Ms-Error-Code", code)
		w.WriteHeader(status)
	})
	for location, want := range map[string]fault.Kind{
		gcsRoot + "404": fault.NotFound, gcsRoot + "403": fault.Denied, gcsRoot + "400": fault.Denied,
		azureRoot + "404-BlobNotFound": fault.NotFound, azureRoot + "404": fault.Unavailable,
		azureRoot + "404-ContainerNotFound": fault.Invalid, azureRoot + "403-AuthorizationFailure": fault.Denied,
	} {
		_, readErr := store.Read(t.Context(), location)
		_, statErr := store.Stat(t.Context(), location)
		deleteErr := store.Delete(t.Context(), location)
		if !fault.Is(readErr, want) || !fault.Is(statErr, want) || (deleteErr == nil) != (want == fault.NotFound) {
			t.Errorf("%s: Read = %v, Stat = %v, Delete = %v, want errors of kind %v (none from Delete for a missing file)",
				location, readErr, statErr, deleteErr, want)
		}
	}
	for _, root := range []string{gcsRoot, azureRoot} {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		if _, err := store.Read(ctx, root+"silent"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Read in %s = %v, want context.DeadlineExceeded", root, err)
		}
		cancel()
	}
}

// The context is canceled as soon as the store receives the request.
func TestOperationsReportCanceledContext(t *testing.T) {
	for name, operation := range map[string]func(context.Context, *files.Store, string) error{
		"read": func(ctx context.Context, s *files.Store, at string) error { _, err := s.Read(ctx, at); return err },
		"stat": func(ctx context.Context, s *files.Store, at string) error { _, err := s.Stat(ctx, at); return err },
		"list": func(ctx context.Context, s *files.Store, at string) error {
			_, err := s.HasFiles(ctx, at, nil)
			return err
		},
		"write":  func(ctx context.Context, s *files.Store, at string) error { return s.Write(ctx, at, []byte("{}")) },
		"delete": func(ctx context.Context, s *files.Store, at string) error { return s.Delete(ctx, at) },
	} {
		for _, root := range []string{"s3://bucket/", gcsRoot, azureRoot} {
			ctx, cancel := context.WithCancel(t.Context())
			store := cloudStore(t, func(_ http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				cancel()
				<-r.Context().Done()
			})
			if err := operation(ctx, store, root+"silent"); !errors.Is(err, context.Canceled) {
				t.Errorf("%s in %s = %v, want context.Canceled", name, root, err)
			}
			cancel()
		}
	}
}

// An upload is one conditional request, and does not replace another object.
func TestCloudWrites(t *testing.T) {
	var requests atomic.Int64
	store := cloudStore(t, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		io.Copy(io.Discard, r.Body)
		conditional := r.Header.Get("If-None-Match") == "*" || r.URL.Query().Get("ifGenerationMatch") == "0"
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		switch {
		case conditional && strings.Contains(r.URL.String(), "taken"):
			w.Header().Set("X-Ms-Error-Code", "ConditionNotMet")
			w.WriteHeader(http.StatusPreconditionFailed)
		case r.Method == http.MethodPut:
			w.WriteHeader(http.StatusCreated)
		default:
			io.WriteString(w, "{}")
		}
	})
	for _, root := range []string{gcsRoot, azureRoot} {
		requests.Store(0)
		if err := store.Write(t.Context(), root+"new", make([]byte, 3<<20)); err != nil || requests.Load() != 1 {
			t.Errorf("Write in %s took %d requests and returned %v, want 1 request and no error", root, requests.Load(), errors.Unwrap(err))
		}
		if err := store.Write(t.Context(), root+"taken", []byte(text)); !errors.Is(err, fs.ErrExist) {
			t.Errorf("Write over an existing object in %s = %v, want fs.ErrExist", root, errors.Unwrap(err))
		}
	}
}

// failingTransport fails every request without connecting.
type failingTransport struct{ err error }

func (f failingTransport) Do(*http.Request) (*http.Response, error) { return nil, f.err }

// failAzure makes all requests for wasb:// fail with the given error.
func failAzure(failure error) {
	iceio.Unregister("wasb")
	iceio.Register("wasb", func(ctx context.Context, _ *url.URL, _ map[string]string) (iceio.IO, error) {
		client, err := container.NewClientWithNoCredential("http://account.test/container", &container.ClientOptions{
			Transport: failingTransport{failure}, Retry: policy.RetryOptions{MaxRetries: -1},
		})
		if err != nil {
			return nil, err
		}
		bucket, err := azureblob.OpenBucket(ctx, client, nil)
		return blobfs.New(ctx, bucket, nil), err
	})
}

func TestAzureWithoutDNS(t *testing.T) {
	failAzure(&net.DNSError{Err: "no such host", Name: "account.test", IsNotFound: true})
	_, err := files.NewStore(nil).Read(t.Context(), "wasb://container@account.test/file")
	if !fault.Is(err, fault.Unavailable) || !strings.Contains(errors.Unwrap(err).Error(), "no such host") {
		t.Errorf(`got error %v with cause %v, want Unavailable caused by "no such host"`, err, errors.Unwrap(err))
	}
}

// A broken connection is not the end of a list.
func TestAzureClosesConnection(t *testing.T) {
	failAzure(&url.Error{Op: "Get", URL: "http://account.test/container", Err: io.EOF})
	if _, err := files.NewStore(nil).HasFiles(t.Context(), "wasb://container@account.test/folder", nil); !fault.Is(err, fault.Unavailable) {
		t.Errorf("HasFiles = %v, want Unavailable", err)
	}
}

// ADLS Gen2 lists directories, which outlive their files. A flat account sends no resource type.
func TestAzureDirectoriesAreNotFiles(t *testing.T) {
	for properties, want := range map[string]bool{
		"<ResourceType>directory</ResourceType>": false,
		"<ResourceType>file</ResourceType>":      true,
		"":                                       true,
	} {
		store := cloudStore(t, func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, "<EnumerationResults><Blobs><Blob><Name>t/data</Name><Properties>"+properties+
				"</Properties></Blob></Blobs></EnumerationResults>")
		})
		if got, err := store.HasFiles(t.Context(), azureRoot+"t", nil); err != nil || got != want {
			t.Errorf("HasFiles with properties %q = %v, %v, want %v", properties, got, err, want)
		}
	}
}
