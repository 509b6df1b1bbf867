package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/onceberg/onceberg/metadata"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

// tableResult returns the response to createTable, registerTable or loadTable, and its ETag. Add
// anything that depends on the caller or the table's name here, so that all three agree.
func tableResult(_ context.Context, _ entry, table *metadata.Table, snapshots string) (*catalog.LoadTableResult, string, error) {
	text, etag, err := table.SelectSnapshots(snapshots)
	if err != nil {
		return nil, "", err
	}
	result := &catalog.LoadTableResult{Metadata: text}
	if location := table.FileLocation(); location != "" { // a staged table has no file
		result.MetadataLocation.Set(location)
	}

	// Set read restrictions and labels above this line. The tag must change with them, or a client
	// with a cached table would get 304 and miss a new restriction.
	etag, err = extendETag(etag, *result)
	if err != nil {
		return nil, "", err
	}
	return result, etag, nil
}

// extendETag returns a tag for a whole result, given that of its metadata.
func extendETag(etag string, result catalog.LoadTableResult) (string, error) {
	result.Metadata, result.MetadataLocation = nil, nil
	if reflect.ValueOf(result).IsZero() {
		return etag, nil // as after a commit, so that the client's next load gets 304
	}
	result.Metadata = json.RawMessage(etag) // a quoted string, in place of megabytes
	text, err := json.Marshal(result)
	if err != nil {
		return "", fmt.Errorf("compute the table's ETag: %w", err)
	}
	return fmt.Sprintf(`"%x"`, sha256.Sum256(text)), nil
}
