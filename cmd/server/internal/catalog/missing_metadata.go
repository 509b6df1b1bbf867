package catalog

import (
	"context"

	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/runtime"
)

// missingMetadataError returns the error for an entry whose current metadata file is missing.
func missingMetadataError(ctx context.Context, location string) error {
	return storage.MissingMetadataError(location, ctx.Value(expectsNotFound{}) != nil)
}

// expectsNotFound is the context key that marks requests for which a missing metadata file is
// reported as a 404.
type expectsNotFound struct{}

// markJavaLoad sets expectsNotFound on a loadTable request whose client expects the 404.
func markJavaLoad(req *runtime.Request) {
	if req.Operation.ID == "loadTable" && storage.ExpectsNotFound(req.HTTP().Header.Get(storage.ClientHeader)) {
		req.SetValue(expectsNotFound{}, true)
	}
}
