package catalog

import (
	"context"

	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/runtime"
)

// missingMetadataError returns the error for a table or view whose current metadata file is missing.
func missingMetadataError(ctx context.Context, location string) error {
	return storage.MissingMetadataError(location, ctx.Value(expectsNotFound{}) != nil)
}

// expectsNotFound is the key of a context value for requests that get a 404 for a missing metadata file.
type expectsNotFound struct{}

// markJavaLoad sets expectsNotFound for the loadTable of a client that expects the 404.
func markJavaLoad(req *runtime.Request) {
	if req.Operation.ID == "loadTable" && storage.ExpectsNotFound(req.HTTP().Header.Get(storage.ClientHeader)) {
		req.SetValue(expectsNotFound{}, true)
	}
}
