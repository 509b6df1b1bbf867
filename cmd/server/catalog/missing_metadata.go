package catalog

import (
	"context"
	"fmt"
	"io/fs"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/runtime"
)

// missingMetadataError returns the error for a table or view whose current metadata file is missing.
//
// It is a 503. Most clients read every 404 as "no such table", and may then skip the table or create it again. A 404 would
// also be replayed to every retry, although the storage may only be unmounted.
func missingMetadataError(ctx context.Context, location string) error {
	cause := fmt.Errorf("metadata file %s: %w", location, fs.ErrNotExist)
	if ctx.Value(expectsNotFound{}) != nil {
		return fault.Wrap(cause, fault.NotFound, "Failed to open input stream for file: %s", location)
	}
	return fault.Wrap(cause, fault.Unavailable, "The metadata file is missing: %s", location)
}

// expectsNotFound is the key of a context value for requests that get a 404 for a missing metadata file.
type expectsNotFound struct{}

// markJavaLoad sets expectsNotFound for loadTable of Iceberg's Java client, version 1.11 or later. This client distinguishes
// NotFoundException from a missing table, and Apache's compatibility kit requires that error.
func markJavaLoad(req *runtime.Request) {
	if req.Operation.ID != "loadTable" {
		return
	}
	var major, minor int
	_, err := fmt.Sscanf(req.HTTP().Header.Get("X-Client-Version"), "Apache Iceberg %d.%d", &major, &minor)
	if err == nil && (major > 1 || major == 1 && minor >= 11) {
		req.SetValue(expectsNotFound{}, true)
	}
}
