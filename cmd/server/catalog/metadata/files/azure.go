//go:build azure

package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"gocloud.dev/blob"

	"github.com/onceberg/onceberg/internal/metadata/storage"
)

func init() {
	newAzureBucket = func(client *blob.Bucket) bucket { return azureBucket{blobBucket{client, azureError}} }
}

// azureBucket is a container in Azure.
type azureBucket struct{ blobBucket }

// remove tries the exact key first. The Go Cloud Development Kit changes keys with a percent sign, but engines write such
// keys for partition values.
func (b azureBucket) remove(ctx context.Context, key string) error {
	var client *container.Client
	if b.client.As(&client) {
		_, err := client.NewBlobClient(key).Delete(ctx, nil)
		if err == nil {
			return nil
		}
		if err = azureError(err); !storage.IsMissing(err) {
			return err
		}
	}
	return b.blobBucket.remove(ctx, key)
}

// azureError converts an error of Azure's SDK to an error of a bucket.
func azureError(err error) error {
	response, responded := errors.AsType[*azcore.ResponseError](err)
	switch {
	case bloberror.HasCode(err, bloberror.BlobNotFound):
		return fs.ErrNotExist
	case bloberror.HasCode(err, bloberror.ContainerNotFound):
		return errNoBucket
	case bloberror.HasCode(err, bloberror.InvalidResourceName, bloberror.InvalidURI):
		return errInvalidName
	case bloberror.HasCode(err, bloberror.BlobAlreadyExists, bloberror.ConditionNotMet):
		return fs.ErrExist
	case responded && (response.StatusCode == http.StatusUnauthorized || response.StatusCode == http.StatusForbidden):
		return fmt.Errorf("%w: %w", fs.ErrPermission, err)
	}
	return unknownError{err}
}
