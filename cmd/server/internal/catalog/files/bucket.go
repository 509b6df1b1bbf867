package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"strings"

	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/io/gocloud/blobfs"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/onceberg/onceberg/internal/metadata/objects"
	"github.com/onceberg/onceberg/internal/metadata/storage"
)

// bucket is a client for one object store bucket. It returns fs.ErrNotExist, fs.ErrExist,
// fs.ErrPermission, objects.ErrNoBucket or errInvalidName only if the store responded with the
// corresponding error code.
type bucket interface {
	// get returns an object's content starting at offset. The FileInfo is valid only for offset 0.
	get(ctx context.Context, key string, offset int64) (io.ReadCloser, fs.FileInfo, error)
	head(ctx context.Context, key string) (fs.FileInfo, error)
	// create returns fs.ErrExist instead of overwriting an object.
	create(ctx context.Context, key string, content []byte) error
	remove(ctx context.Context, key string) error
	// hasObjects reports whether counts returns true for any key with the given prefix.
	hasObjects(ctx context.Context, prefix string, counts func(name string) bool) (bool, error)
}

// pageSize is the number of keys that hasObjects requests at a time. It is S3's maximum.
const pageSize = 1000

// These match a bucket's root URI at each cloud provider. They exclude alternative spellings of the
// same bucket, such as those with a user or port.
var (
	s3Root    = regexp.MustCompile(`^(s3[an]?|oss)://[\w.-]+$`)
	gcsRoot   = regexp.MustCompile(`^gs://[\w.-]+$`)
	azureRoot = regexp.MustCompile(`^(abfs|wasb)s?://[\w$-]+@[\w.-]+$`)
)

// connectBucket returns a client for a bucket such as "s3://name". iceberg-go configures the
// client, but its file IO is used only for unknown object stores, because it takes no per-call
// context and reports several kinds of outage as missing files.
func connectBucket(ctx context.Context, root string, properties map[string]string) (bucket, error) {
	scheme, name, _ := strings.Cut(root, "://")
	root = strings.ToLower(scheme) + "://" + name
	fileIO, err := iceio.LoadFS(ctx, properties, root+"/")
	if errors.Is(err, iceio.ErrIOSchemeNotFound) {
		return nil, fmt.Errorf("%w: no file IO for %s", ErrInvalidLocation, root)
	}
	if err != nil {
		return nil, objects.Unknown(fmt.Errorf("file IO for %s: %w", root, err))
	}
	if cloud, ok := fileIO.(*blobfs.FileIO); ok {
		var client *s3.Client
		isS3 := cloud.As(&client)
		sse, err := parseEncryption(properties)
		switch {
		case isS3 && err != nil:
			return nil, fmt.Errorf("%w: %w", fs.ErrPermission, err)
		case isS3 && s3Root.MatchString(root):
			b := &s3Bucket{client: client, name: name, encryption: sse}
			return keyedBucket{b, escapedInS3, b.preserves}, nil
		case isS3 && sse != encryption{}: // the file IO wouldn't encrypt
			return nil, errInvalidName
		case gcsRoot.MatchString(root):
			return newGCSBucket(cloud.Bucket, name), nil
		case azureRoot.MatchString(root):
			return newAzureBucket(cloud.Bucket, name), nil
		}
	}
	return customBucket{fileIO, root + "/"}, nil
}

// checkAbsent returns fs.ErrExist if an object exists. It is the fallback for stores without
// conditional writes. Metadata file names contain a UUID, so a conflict after the check is very
// unlikely.
func checkAbsent(ctx context.Context, b bucket, key string) error {
	body, _, err := b.get(ctx, key, 0)
	switch {
	case err == nil:
		return errors.Join(fs.ErrExist, body.Close())
	case storage.IsMissing(err):
		return nil
	}
	return err
}
