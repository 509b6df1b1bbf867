//go:build gcs

package files

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"net/http"
	"regexp"
	"strings"

	gcs "cloud.google.com/go/storage"
	"gocloud.dev/blob"
	"google.golang.org/api/googleapi"
	"google.golang.org/api/iterator"

	"github.com/onceberg/onceberg/internal/metadata/objects"
)

var escapedInGCS = regexp.MustCompile(`[\r\n]|\.\./`)

func init() {
	newGCSBucket = func(cdk *blob.Bucket, name string) bucket {
		var client *gcs.Client
		if !cdk.As(&client) {
			return newBlobBucket(cdk, name)
		}
		return keyedBucket{gcsBucket{client.Bucket(name)}, escapedInGCS, gcsPreserves}
	}
}

// gcsPreserves implements keyedBucket.preserves. Google Cloud Storage rejects line breaks.
func gcsPreserves(_ context.Context, key string) (bool, error) {
	return !strings.ContainsAny(key, "\r\n"), nil
}

// gcsBucket is a bucket in Google Cloud Storage.
type gcsBucket struct{ client *gcs.BucketHandle }

func (b gcsBucket) get(ctx context.Context, key string, offset int64) (io.ReadCloser, fs.FileInfo, error) {
	r, err := b.client.Object(key).NewRangeReader(ctx, offset, -1)
	if err != nil {
		return nil, nil, b.objectError(ctx, key, err)
	}
	return r, objects.NewInfo(key, r.Attrs.Size, r.Attrs.LastModified), nil
}

func (b gcsBucket) head(ctx context.Context, key string) (fs.FileInfo, error) {
	attributes, err := b.client.Object(key).Attrs(ctx)
	if err != nil {
		return nil, b.objectError(ctx, key, err)
	}
	return objects.NewInfo(key, attributes.Size, attributes.Updated), nil
}

func (b gcsBucket) create(ctx context.Context, key string, content []byte) error {
	if len(key) > maxKeyLength {
		return errInvalidName
	}
	w := b.client.Object(key).If(gcs.Conditions{DoesNotExist: true}).NewWriter(ctx)
	// Buffering the whole content makes the upload a single request.
	w.ChunkSize = len(content) + 1
	w.CRC32C, w.SendCRC32C = crc32.Checksum(content, crc32.MakeTable(crc32.Castagnoli)), true
	_, err := w.Write(content)
	return b.objectError(ctx, key, cmp.Or(w.Close(), err))
}

func (b gcsBucket) remove(ctx context.Context, key string) error {
	return b.objectError(ctx, key, b.client.Object(key).Delete(ctx))
}

func (b gcsBucket) hasObjects(ctx context.Context, prefix string, counts func(string) bool) (bool, error) {
	listing := b.client.Objects(ctx, &gcs.Query{Prefix: prefix})
	listing.PageInfo().MaxSize = pageSize
	for {
		object, err := listing.Next()
		switch {
		case errors.Is(err, iterator.Done):
			return false, nil
		case err != nil:
			return false, gcsError(err)
		case counts(object.Name):
			return true, nil
		}
	}
}

// objectError maps the error from an object request. The SDK returns the same error for a missing
// object and a missing bucket, so a listing is used to tell them apart. If the listing is denied,
// the bucket exists.
func (b gcsBucket) objectError(ctx context.Context, key string, err error) error {
	if errors.Is(err, gcs.ErrObjectNotExist) || gcsStatus(err) == http.StatusNotFound {
		if _, err := b.hasObjects(ctx, key, anyKey); err != nil && !errors.Is(err, fs.ErrPermission) {
			return err
		}
	}
	return gcsError(err)
}

// gcsStatus returns the HTTP status of a Google SDK error, or 0.
func gcsStatus(err error) int {
	if response, ok := errors.AsType[*googleapi.Error](err); ok {
		return response.Code
	}
	return 0
}

// gcsError maps a Google SDK error to a bucket error.
func gcsError(err error) error {
	status := gcsStatus(err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, gcs.ErrObjectNotExist):
		return fs.ErrNotExist
	case errors.Is(err, gcs.ErrBucketNotExist):
		return objects.ErrNoBucket
	case status == http.StatusPreconditionFailed:
		return fs.ErrExist
	}
	return objects.StatusError(status, err)
}
