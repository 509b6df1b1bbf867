//go:build gcs

package files

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"

	gcs "cloud.google.com/go/storage"
	"gocloud.dev/blob"
	"google.golang.org/api/googleapi"
)

func init() {
	newGCSBucket = func(client *blob.Bucket) bucket { return blobBucket{client, gcsError} }
}

// gcsError converts an error of Google's SDK to an error of a bucket.
func gcsError(err error) error {
	status := 0
	if response, ok := errors.AsType[*googleapi.Error](err); ok {
		status = response.Code
	}
	switch {
	case errors.Is(err, gcs.ErrObjectNotExist):
		return fs.ErrNotExist
	case errors.Is(err, gcs.ErrBucketNotExist):
		return errNoBucket
	case status == http.StatusPreconditionFailed:
		return fs.ErrExist
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return fmt.Errorf("%w: %w", fs.ErrPermission, err)
	}
	return unknownError{err}
}
