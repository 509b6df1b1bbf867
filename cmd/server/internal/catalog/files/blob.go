package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"unicode/utf8"

	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"

	"github.com/onceberg/onceberg/internal/metadata/objects"
)

// The gcs and azure build tags replace these constructors with ones that use the native SDKs, which
// give exact keys and error codes. The SDKs are too large to include in every build.
var newGCSBucket, newAzureBucket = newBlobBucket, newBlobBucket

// maxKeyLength is the maximum key length: in bytes for Google Cloud Storage, and in characters for
// Azure.
const maxKeyLength = 1024

// blobBucket is a bucket accessed through the Go Cloud Development Kit (Go CDK).
type blobBucket struct{ client *blob.Bucket }

func newBlobBucket(client *blob.Bucket, _ string) bucket { return blobBucket{client} }

func (b blobBucket) get(ctx context.Context, key string, offset int64) (io.ReadCloser, fs.FileInfo, error) {
	r, err := b.client.NewRangeReader(ctx, key, offset, -1, nil)
	if err != nil {
		return nil, nil, blobError(err)
	}
	return r, objects.NewInfo(key, r.Size(), r.ModTime()), nil
}

func (b blobBucket) head(ctx context.Context, key string) (fs.FileInfo, error) {
	attributes, err := b.client.Attributes(ctx, key)
	if err != nil {
		return nil, blobError(err)
	}
	return objects.NewInfo(key, attributes.Size, attributes.ModTime), nil
}

func (b blobBucket) create(ctx context.Context, key string, content []byte) error {
	if utf8.RuneCountInString(key) > maxKeyLength {
		return errInvalidName
	}
	// Buffering the whole content makes the upload a single request.
	if err := b.client.WriteAll(ctx, key, content, &blob.WriterOptions{IfNotExist: true, BufferSize: len(content) + 1}); err != nil {
		return blobError(err)
	}
	return nil
}

func (b blobBucket) remove(ctx context.Context, key string) error {
	if err := b.client.Delete(ctx, key); err != nil {
		return blobError(err)
	}
	return nil
}

func (b blobBucket) hasObjects(ctx context.Context, prefix string, counts func(string) bool) (bool, error) {
	for listing := b.client.List(&blob.ListOptions{Prefix: prefix}); ; {
		object, err := listing.Next(ctx)
		switch {
		case err == io.EOF: //nolint:errorlint // a wrapped io.EOF is a broken connection
			return false, nil
		case err != nil:
			return false, blobError(err)
		case counts(object.Key):
			return true, nil
		}
	}
}

// blobError maps an error by its portable Go CDK code. That code is also NotFound for a DNS failure
// on Azure and for a 403 from Google Cloud Storage; only the former can be detected without the
// SDK.
func blobError(err error) error {
	if _, isNetwork := errors.AsType[net.Error](err); isNetwork {
		return objects.Unknown(err)
	}
	switch gcerrors.Code(err) {
	case gcerrors.NotFound:
		return fs.ErrNotExist
	case gcerrors.FailedPrecondition:
		return fs.ErrExist
	case gcerrors.PermissionDenied:
		return fmt.Errorf("%w: %w", fs.ErrPermission, err)
	}
	return objects.Unknown(err)
}
