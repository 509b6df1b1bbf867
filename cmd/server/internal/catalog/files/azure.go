//go:build azure

package files

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"regexp"
	"unicode/utf8"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	azblob "github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"gocloud.dev/blob"

	"github.com/onceberg/onceberg/internal/metadata/objects"
)

var (
	escapedInAzure   = regexp.MustCompile(`[\x00-\x1f\x7f\\"#%?]|\.\./`)
	forbiddenInAzure = regexp.MustCompile(`[\x00-\x1f\x7f\\]`)
)

func init() {
	newAzureBucket = func(cdk *blob.Bucket, name string) bucket {
		var client *container.Client
		if !cdk.As(&client) {
			return newBlobBucket(cdk, name)
		}
		return keyedBucket{azureBucket{client}, escapedInAzure, azurePreserves}
	}
}

// azurePreserves implements keyedBucket.preserves. Azure treats a backslash as a slash, and rejects
// control characters.
func azurePreserves(_ context.Context, key string) (bool, error) {
	return !forbiddenInAzure.MatchString(key), nil
}

// azureBucket is an Azure container.
type azureBucket struct{ client *container.Client }

func (b azureBucket) get(ctx context.Context, key string, offset int64) (io.ReadCloser, fs.FileInfo, error) {
	out, err := b.client.NewBlobClient(key).DownloadStream(ctx, &azblob.DownloadStreamOptions{Range: azblob.HTTPRange{Offset: offset}})
	if err != nil {
		return nil, nil, azureError(err)
	}
	return out.Body, objects.NewInfo(key, orZero(out.ContentLength), orZero(out.LastModified)), nil
}

func (b azureBucket) head(ctx context.Context, key string) (fs.FileInfo, error) {
	out, err := b.client.NewBlobClient(key).GetProperties(ctx, nil)
	if err != nil {
		return nil, azureError(err)
	}
	return objects.NewInfo(key, orZero(out.ContentLength), orZero(out.LastModified)), nil
}

func (b azureBucket) create(ctx context.Context, key string, content []byte) error {
	if utf8.RuneCountInString(key) > maxKeyLength {
		return errInvalidName
	}
	_, err := b.client.NewBlockBlobClient(key).Upload(ctx, streaming.NopCloser(bytes.NewReader(content)), &blockblob.UploadOptions{
		HTTPHeaders:      &azblob.HTTPHeaders{BlobContentType: new(http.DetectContentType(content))},
		AccessConditions: &azblob.AccessConditions{ModifiedAccessConditions: &azblob.ModifiedAccessConditions{IfNoneMatch: new(azcore.ETagAny)}},
	})
	return azureError(err)
}

func (b azureBucket) remove(ctx context.Context, key string) error {
	_, err := b.client.NewBlobClient(key).Delete(ctx, nil)
	return azureError(err)
}

func (b azureBucket) hasObjects(ctx context.Context, prefix string, counts func(string) bool) (bool, error) {
	for pages := b.client.NewListBlobsFlatPager(&container.ListBlobsFlatOptions{Prefix: &prefix, MaxResults: new(int32(pageSize))}); pages.More(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return false, azureError(err)
		}
		for _, item := range orZero(page.Segment).BlobItems {
			name := orZero(item.Name)
			// A hierarchical namespace lists directories too, without a trailing slash.
			if orZero(orZero(item.Properties).ResourceType) == "directory" {
				name += "/"
			}
			if counts(name) {
				return true, nil
			}
		}
	}
	return false, nil
}

func orZero[T any](pointer *T) (value T) {
	if pointer != nil {
		return *pointer
	}
	return value
}

// azureError maps an Azure SDK error to a bucket error.
func azureError(err error) error {
	response, responded := errors.AsType[*azcore.ResponseError](err)
	switch {
	case err == nil:
		return nil
	case bloberror.HasCode(err, bloberror.BlobNotFound):
		return fs.ErrNotExist
	case bloberror.HasCode(err, bloberror.ContainerNotFound):
		return objects.ErrNoBucket
	// OutOfRangeInput is returned for a name of invalid length.
	case bloberror.HasCode(err, bloberror.InvalidResourceName, bloberror.InvalidURI, bloberror.OutOfRangeInput):
		return errInvalidName
	case bloberror.HasCode(err, bloberror.BlobAlreadyExists, bloberror.ConditionNotMet):
		return fs.ErrExist
	case responded:
		return objects.StatusError(response.StatusCode, err)
	}
	return objects.Unknown(err)
}
