package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/catalog/catalog"
)

// allSnapshots is the default of the query parameter snapshots.
const allSnapshots = "all"

func (s *server) loadTable(ctx context.Context, in catalog.LoadTableInput) (*catalog.LoadTableResult, error) {
	row, err := s.findTable(ctx, in.Namespace, in.Table)
	if err != nil {
		return nil, err
	}
	snapshots := cmp.Or(valueOf(in.Snapshots), allSnapshots)
	runtime.SetHeader(ctx, "ETag", etag(row, snapshots))
	if strings.Contains(valueOf(in.IfNoneMatch), etag(row, snapshots)) {
		runtime.SetStatus(ctx, http.StatusNotModified)
		return nil, nil
	}
	metadata, err := readMetadataFile(row.MetadataLocation)
	if err == nil && snapshots == "refs" {
		metadata, err = keepSnapshotsOfRefs(metadata)
	}
	if err != nil {
		return nil, err
	}
	result := &catalog.LoadTableResult{}
	result.MetadataLocation.Set(row.MetadataLocation)
	return result, json.Unmarshal(metadata, &result.Metadata)
}

// etag identifies a response with a table's metadata. The name of each metadata file is unique.
func etag(row *tableRow, snapshots string) string {
	return `"` + path.Base(row.MetadataLocation) + "-" + snapshots + `"`
}

// keepSnapshotsOfRefs returns metadata with only the snapshots to which a branch or tag points.
func keepSnapshotsOfRefs(metadata []byte) ([]byte, error) {
	type withID struct {
		ID int64 `json:"snapshot-id"`
	}
	var members map[string]json.RawMessage
	var table struct {
		Refs      map[string]withID
		Snapshots []json.RawMessage
	}
	err := errors.Join(json.Unmarshal(metadata, &members), json.Unmarshal(metadata, &table))
	if err != nil || len(table.Snapshots) == 0 {
		return metadata, err
	}
	refs := slices.Collect(maps.Values(table.Refs))
	kept := slices.DeleteFunc(table.Snapshots, func(text json.RawMessage) bool {
		var snapshot withID
		return json.Unmarshal(text, &snapshot) == nil && !slices.Contains(refs, snapshot)
	})
	if members["snapshots"], err = json.Marshal(kept); err != nil {
		return nil, err
	}
	return json.Marshal(members)
}
