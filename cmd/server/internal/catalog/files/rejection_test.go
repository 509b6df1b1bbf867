package files_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	_ "github.com/apache/iceberg-go/io/gocloud/s3"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// Each store has its own code for an upload with a checksum that it does not know.
func TestRejectedChecksumSuggestsCompatMode(t *testing.T) {
	for code, status := range map[string]int{
		"InvalidArgument": 400, "XAmzContentSHA256Mismatch": 400, "MissingContentLength": 411, "NotImplemented": 501, "SignatureDoesNotMatch": 403,
	} {
		store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Method != http.MethodPut:
				http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
			case r.Header.Get("X-Amz-Checksum-Crc32") != "":
				http.Error(w, "<Error><Code>"+code+"</Code></Error>", status)
			}
		}))
		t.Cleanup(store.Close)
		write := func(compatMode string) error {
			return files.NewStore(map[string]string{
				"s3.endpoint": store.URL, "s3.region": "us-east-1", "s3.access-key-id": "dummy", "s3.secret-access-key": "dummy",
				"s3.compat-mode": compatMode,
			}).Write(t.Context(), "s3://lake/t/x.metadata.json", []byte(text))
		}
		err := write("false")
		if cause := fmt.Sprint(errors.Unwrap(err)); !fault.Is(err, fault.Denied) || !strings.Contains(cause, "s3.compat-mode") {
			t.Errorf("%s: got %v with cause %s, want Denied with a hint about s3.compat-mode", code, err, cause)
		}
		if err := write("true"); err != nil {
			t.Errorf("%s with s3.compat-mode: %v", code, err)
		}
	}
}

// S3 can fail an upload after it has sent the status line.
func TestErrorInside200FailsWrite(t *testing.T) {
	t.Setenv("AWS_MAX_ATTEMPTS", "1")
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
			return
		}
		fmt.Fprint(w, "<Error><Code>InternalError</Code></Error>")
	}))
	defer store.Close()
	err := files.NewStore(map[string]string{
		"s3.endpoint": store.URL, "s3.region": "us-east-1", "s3.access-key-id": "dummy", "s3.secret-access-key": "dummy",
	}).Write(t.Context(), "s3://lake/t/x.metadata.json", []byte(text))
	if !fault.Is(err, fault.Unavailable) {
		t.Errorf("Write() = %v, want Unavailable", err)
	}
}
