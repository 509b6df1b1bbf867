package metadata

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/objects"
)

// Bucket is a single bucket in an object store. Implement it with the store's SDK and pass it to
// [OpenBucket]; see docs/tasks/use-a-bucket.md for an S3 implementation. Its methods must be safe
// for concurrent use.
//
// A key is an object's full name within the bucket, such as "warehouse/t/metadata/1.metadata.json".
// The warehouse has already validated it, so pass it to the SDK unchanged.
//
// Return errors from the Amazon S3 SDK unchanged, because the warehouse recognizes their codes.
// With any other SDK, return or wrap:
//
//   - [fs.ErrNotExist] if the bucket exists and the object definitely does not;
//   - [fs.ErrExist] if Create finds an existing object;
//   - [fs.ErrPermission] if the store rejects the credentials or the bucket does not exist.
//
// Any other error is treated as an outage, and the client gets 503.
type Bucket interface {
	// Open returns an object's content and its size in bytes. The context remains valid until
	// content is closed.
	Open(ctx context.Context, key string) (content io.ReadCloser, size int64, err error)
	// Create stores an object unless one already exists at key. It may retry its request, and must
	// not modify content.
	Create(ctx context.Context, key string, content []byte) error
	// Delete deletes an object. It may be called for one that does not exist.
	Delete(ctx context.Context, key string) error
}

// OpenBucket returns a warehouse rooted at location, such as "s3://lake/warehouse". New tables and
// views are created there, and clients may use any location under it. The s3, s3a and s3n schemes
// are interchangeable. OpenBucket does not contact the store.
//
// If previous is not nil, its locations remain allowed, so a catalog that moves to a bucket keeps
// its existing tables.
//
// The warehouse cancels a bucket call after 30 seconds without progress. It serves cached files
// without calling the bucket, because Iceberg metadata files are immutable. Only files with a UUID
// in their name are cached, since other names can be reused.
func OpenBucket(location string, bucket Bucket, previous *Warehouse) (*Warehouse, error) {
	base := strings.TrimRight(location, "/")
	root, prefix := splitBucket(base + "/")
	if root == "" { // the message omits the location, which may contain a password
		return nil, errors.New("open bucket: the location must have the form SCHEME://BUCKET/DIRECTORY, with a valid bucket name")
	}
	if err := checkPortable(prefix + "table"); err != nil {
		return nil, fmt.Errorf("open bucket %s: the directory %w", root, err)
	}
	if bucket == nil {
		return nil, fmt.Errorf("open bucket %s: the Bucket is nil", root)
	}
	areas := []storageArea{bucketDir{bucket: bucket, base: base, root: root, prefix: prefix}}
	if previous != nil {
		areas = append(areas, previous.areas...)
	}
	return newWarehouse(areas), nil
}

// bucketPattern matches a location's scheme and bucket. Azure buckets have the form CONTAINER@HOST.
var bucketPattern = regexp.MustCompile(`^([a-z][a-z0-9+.-]*)://([\w.$@-]+)/`)

// splitBucket splits a location into its bucket, such as "s3://lake", and its key. Both are empty
// if the location has no bucket.
func splitBucket(location string) (root, key string) {
	match := bucketPattern.FindStringSubmatch(location)
	if match == nil {
		return "", ""
	}
	return objects.NormalScheme(match[1]) + "://" + match[2], location[len(match[0]):]
}

// bucketDir is a [storageArea] in a bucket.
type bucketDir struct {
	bucket Bucket
	// base is the directory's location, using the scheme that the catalog chose.
	base string
	// root is the bucket, as returned by splitBucket.
	root string
	// prefix is prepended to every key. It is empty or ends with a slash.
	prefix string
}

func (b bucketDir) location() string { return b.base }

func (b bucketDir) nameOf(location string) string {
	root, key := splitBucket(location)
	if root != b.root || !strings.HasPrefix(key, b.prefix) {
		return ""
	}
	return key[len(b.prefix):]
}

func (bucketDir) checkName(name string) error { return checkPortable(name) }

var uuidText = regexp.MustCompile(`[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}`)

// cacheRule skips the round trip only for names that contain a UUID. A job can rewrite a file such
// as v1.metadata.json and register it on another node.
func (bucketDir) cacheRule(name string) cacheRule {
	if uuidText.MatchString(path.Base(name)) {
		return cacheByLocation
	}
	return cacheNever
}

func (b bucketDir) open(ctx context.Context, name string) (fs.File, error) {
	download, err := objects.StartDownload(ctx, b.get(b.prefix+name))
	if err != nil {
		return nil, err
	}
	return download, nil
}

func (b bucketDir) get(key string) objects.Get {
	return func(ctx context.Context) (io.ReadCloser, fs.FileInfo, error) {
		content, size, err := b.bucket.Open(ctx, key)
		return content, objects.NewInfo(key, size, time.Time{}), b.convertError(key, err)
	}
}

// prepareTable does nothing, because buckets have no real directories.
func (bucketDir) prepareTable(string) error { return nil }

func (b bucketDir) create(ctx context.Context, name string, content []byte, isNew bool) (mayDelete bool, err error) {
	if err := ctx.Err(); err != nil {
		return false, err
	}
	key := b.prefix + name
	upload := func(ctx context.Context) error { return b.convertError(key, b.bucket.Create(ctx, key, content)) }
	err = objects.Create(ctx, content, upload, b.get(key))
	if errors.Is(err, fs.ErrExist) || errors.Is(err, objects.ErrInvalidName) {
		return false, err
	}
	// A failed upload may still have arrived, and a successful one may have found identical
	// content, so only a new name proves that no table references the object.
	return isNew, err
}

// deleteWait is short, because the response waits for the rollback, which an unresponsive store may
// have caused in the first place.
const deleteWait = 3 * time.Second

// discard waits at most deleteWait. A slower deletion continues in the background for up to
// objects.StallTimeout.
func (b bucketDir) discard(ctx context.Context, name string) {
	key := b.prefix + name
	remove := func(ctx context.Context) error { return b.convertError(key, b.bucket.Delete(ctx, key)) }
	done := make(chan struct{})
	go func() {
		defer close(done)
		err := objects.RunWithin(ctx, objects.StallTimeout, remove)
		logIfNotDeleted(ctx, b, name, err)
	}()
	select {
	case <-done:
	case <-time.After(deleteWait):
	}
}

// convertError translates a [Bucket] error into one that package storage understands. It returns
// nil if err is nil.
func (b bucketDir) convertError(key string, err error) error {
	local, isLocal := errors.AsType[*fs.PathError](err)
	// The error is about some other file, such as the SDK's credentials, and not about the object.
	if isLocal && !strings.HasSuffix(local.Path, path.Base(key)) {
		return objects.Unknown(err)
	}
	code := objects.S3Code(err)
	switch {
	// The server chose the bucket, so this is not the client's fault.
	case code == "NoSuchBucket", code == "InvalidBucketName":
		return fault.Wrap(err, fault.Denied, "The bucket does not exist: %s", b.root)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrExist), errors.Is(err, fs.ErrPermission):
		return err // already converted from another SDK, whose codes may differ from S3's
	case code != "":
		return objects.S3Error(err)
	}
	_, hasURL := errors.AsType[*url.Error](err)
	if hasURL && !errors.Is(err, context.Canceled) { // the URL may contain a signature
		return objects.Unknown(err)
	}
	return err
}
