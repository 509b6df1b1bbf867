package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/onceberg/onceberg/internal/metadata/objects"
	"github.com/onceberg/onceberg/internal/metadata/storage"
)

// s3Bucket is a bucket in S3 or in a compatible object store.
type s3Bucket struct {
	client     *s3.Client
	name       string
	encryption encryption
	// unconditional is true if the store doesn't support If-None-Match on uploads.
	unconditional atomic.Bool
	// preservesBackslashes is true once the store has listed a key with a backslash.
	preservesBackslashes atomic.Bool
	// storedDirs is the set of directories containing a backslash in which the catalog already has
	// a table or view.
	storedDirs sync.Map
}

func (b *s3Bucket) get(ctx context.Context, key string, offset int64) (io.ReadCloser, fs.FileInfo, error) {
	c := b.encryption.customer
	in := &s3.GetObjectInput{Bucket: &b.name, Key: &key, SSECustomerAlgorithm: c.algorithm, SSECustomerKey: c.key, SSECustomerKeyMD5: c.digest}
	if offset > 0 {
		in.Range = aws.String(fmt.Sprintf("bytes=%d-", offset))
	}
	out, err := b.client.GetObject(ctx, in)
	if code := objects.S3Code(err); c.key != nil && (code == "InvalidRequest" || code == "InvalidArgument") {
		// S3 rejects an SSE-C key for an object that was written without one.
		plain, plainErr := b.client.GetObject(ctx, &s3.GetObjectInput{Bucket: in.Bucket, Key: in.Key, Range: in.Range})
		if plainErr == nil {
			out, err = plain, nil
		}
	}
	if err != nil {
		return nil, nil, s3Error(err)
	}
	return out.Body, objects.NewInfo(key, aws.ToInt64(out.ContentLength), aws.ToTime(out.LastModified)), nil
}

func (b *s3Bucket) head(ctx context.Context, key string) (fs.FileInfo, error) {
	c := b.encryption.customer
	out, err := b.client.HeadObject(ctx, &s3.HeadObjectInput{
		Bucket: &b.name, Key: &key, SSECustomerAlgorithm: c.algorithm, SSECustomerKey: c.key, SSECustomerKeyMD5: c.digest,
	})
	if err == nil {
		return objects.NewInfo(key, aws.ToInt64(out.ContentLength), aws.ToTime(out.LastModified)), nil
	}
	if code := objects.S3Code(err); code != "NotFound" && code != "BadRequest" {
		return nil, s3Error(err)
	}
	// A HEAD response has no body, and therefore no error code, so repeat it as a GET.
	body, info, err := b.get(ctx, key, 0)
	if err != nil {
		return nil, err
	}
	return info, body.Close()
}

func (b *s3Bucket) create(ctx context.Context, key string, content []byte) error {
	if !b.unconditional.Load() {
		err := b.put(ctx, key, content, aws.String("*"))
		// SeaweedFS tries to create a missing bucket, and reports AccessDenied if it can't.
		if objects.S3Code(err) == "AccessDenied" {
			if _, err := b.hasObjects(ctx, key, anyKey); errors.Is(err, objects.ErrNoBucket) {
				return err
			}
		}
		if !slices.Contains([]string{"NotImplemented", "InvalidArgument", "InvalidRequest"}, objects.S3Code(err)) {
			return b.uploadError(err)
		}
	}
	if err := checkAbsent(ctx, b, key); err != nil {
		return err
	}
	err := b.put(ctx, key, content, nil)
	if err == nil {
		b.unconditional.Store(true)
	}
	return b.uploadError(err)
}

// uploadError is like s3Error, but adds a hint for the log: several stores reject the checksum that
// the SDK adds to uploads.
func (b *s3Bucket) uploadError(cause error) error {
	err := s3Error(cause)
	mayBeChecksum := errors.Is(err, storage.ErrRejected) || objects.S3Code(cause) == "SignatureDoesNotMatch"
	if mayBeChecksum && b.client.Options().RequestChecksumCalculation != aws.RequestChecksumCalculationWhenRequired {
		return fmt.Errorf("%w; if the store does not support the AWS SDK's checksums, set s3.compat-mode=true in catalog.io", err)
	}
	return err
}

func (b *s3Bucket) put(ctx context.Context, key string, content []byte, ifNoneMatch *string) error {
	c := b.encryption.customer
	_, err := b.client.PutObject(ctx, &s3.PutObjectInput{
		Bucket: &b.name, Key: &key, IfNoneMatch: ifNoneMatch,
		ServerSideEncryption: b.encryption.method, SSEKMSKeyId: b.encryption.kmsKey,
		SSECustomerAlgorithm: c.algorithm, SSECustomerKey: c.key, SSECustomerKeyMD5: c.digest,
		Body: bytes.NewReader(content), ContentType: aws.String(http.DetectContentType(content)),
	}, func(o *s3.Options) { o.ContinueHeaderThresholdBytes = -1 }) // "Expect: 100-continue" would cost a round trip
	return err
}

func (b *s3Bucket) remove(ctx context.Context, key string) error {
	_, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.name, Key: &key})
	return s3Error(err)
}

func (b *s3Bucket) hasObjects(ctx context.Context, prefix string, counts func(string) bool) (bool, error) {
	// Without URL encoding, a control character in a key would make the response invalid XML.
	in := &s3.ListObjectsV2Input{Bucket: &b.name, Prefix: &prefix, MaxKeys: aws.Int32(pageSize), EncodingType: types.EncodingTypeUrl}
	for pages := s3.NewListObjectsV2Paginator(b.client, in); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return false, s3Error(err)
		}
		for _, object := range page.Contents {
			key := aws.ToString(object.Key)
			if decoded, err := url.QueryUnescape(key); err == nil && page.EncodingType == types.EncodingTypeUrl {
				key = decoded
			}
			if counts(key) {
				return true, nil
			}
		}
	}
	return false, nil
}

var escapedInS3 = regexp.MustCompile(`[\x00-\x1f]|\.\./`)

// s3Error maps an AWS SDK error to a bucket error.
func s3Error(err error) error {
	converted := objects.S3Error(err)
	if errors.Is(converted, objects.ErrInvalidName) {
		return errInvalidName
	}
	return converted
}
