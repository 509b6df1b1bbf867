package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/deletions"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/icebergtypes"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/planning"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/views"
	"github.com/onceberg/onceberg/runtime"
)

// summaryVersion is the format version of replaySummary. Servers running different releases may
// share the same records.
const summaryVersion = 1

// reducedStagingVersion is the version that releases up to 0.22 stored for a staged table whose
// secrets were removed. The format is the same.
const reducedStagingVersion = 2

// maxPlanMetadata limits the copy of the metadata in a scan plan's record. Every page of a scan
// stores another copy, and a plan that can't be replayed loses no data.
const maxPlanMetadata = 32 << 10

// replaySummary is stored in a request's record in place of the response, whose metadata can run to
// megabytes. It holds the location of the metadata file, and a copy of the metadata if that is
// small.
type replaySummary struct {
	Version   int      `json:"v"`
	Namespace []string `json:"n,omitempty"`
	Name      string   `json:"t,omitempty"`
	// Location is the location of the metadata file.
	Location string `json:"m,omitempty"`
	// UUID is the UUID of the table or view.
	UUID string `json:"u,omitempty"`
	// Credentials is true if the client asked for credentials.
	Credentials bool `json:"c,omitempty"`
	// Staged is the metadata of a staged table, which has no file.
	Staged json.RawMessage `json:"s,omitempty"`
	// Copy is the compressed metadata, if small.
	Copy []byte `json:"z,omitempty"`
	// LacksSecrets is true if secrets were removed from Staged or Copy.
	LacksSecrets bool `json:"r,omitempty"`
	// Plan is the planning.Scan or planning.Task that was planned.
	Plan json.RawMessage `json:"p,omitempty"`
}

func (s replaySummary) id() entry.Identifier {
	return entry.Identifier{Namespace: s.Namespace, Name: s.Name}
}

func summarizeTableForReplay(ctx context.Context, id entry.Identifier, t *tables.Table, credentials bool) {
	file, err := entry.TableFile(t)
	s := replaySummary{Location: t.MetadataLocation, UUID: file.UUID, Credentials: credentials}
	setReplaySummary(ctx, id, s, t.Metadata, err)
}

// summarizeCommitForReplay omits the copy of large metadata if its file is sure to outlive the
// record. Otherwise every commit would write the metadata twice.
func summarizeCommitForReplay(ctx context.Context, id entry.Identifier, t *tables.Table) {
	metadata := t.Metadata
	if len(metadata) > deletions.LargeMetadata && deletions.IsMarked(t.MetadataLocation) {
		metadata = nil
	}
	file, err := entry.TableFile(t)
	setReplaySummary(ctx, id, replaySummary{Location: t.MetadataLocation, UUID: file.UUID}, metadata, err)
}

func summarizeViewForReplay(ctx context.Context, id entry.Identifier, view *views.View) {
	file, err := entry.ViewFile(view)
	setReplaySummary(ctx, id, replaySummary{Location: view.MetadataLocation, UUID: file.UUID}, view.Metadata, err)
}

// summarizePlanForReplay stores a planning.Scan or planning.Task as the response's summary, so that
// a replay can plan the same files again.
func summarizePlanForReplay(ctx context.Context, t plannedTable, credentials bool, scanOrTask any) {
	text, err := json.Marshal(scanOrTask)
	metadata := t.Metadata
	if len(metadata) > maxPlanMetadata {
		metadata = nil
	}
	setReplaySummary(ctx, t.id, replaySummary{
		Location: t.MetadataLocation, UUID: t.metadata.TableUUID().String(), Credentials: credentials, Plan: text,
	}, metadata, err)
}

// setReplaySummary hands the summary to the guard, which stores it in the request's record. If err
// is non-nil it does nothing, and the guard stores the full response.
func setReplaySummary(ctx context.Context, id entry.Identifier, s replaySummary, metadata []byte, err error) {
	if err != nil {
		return
	}
	s.Version, s.Namespace, s.Name = summaryVersion, id.Namespace, id.Name
	s.keepMetadata(ctx, metadata)
	if text, err := json.Marshal(s); err == nil {
		runtime.Summarize(ctx, text)
	}
}

// Replay is the hook for runtime.Config.Replay. It rebuilds the response from the summary or the
// metadata file, with valid credentials.
func (c *Catalog) Replay(ctx context.Context, req *runtime.Request, text []byte) (any, error) {
	var s replaySummary
	if err := json.Unmarshal(text, &s); err != nil {
		return nil, fmt.Errorf("cannot read the summary: %w", err)
	}
	if s.Version != summaryVersion && s.Version != reducedStagingVersion {
		return nil, fmt.Errorf("this release does not support summary version %d", s.Version)
	}
	body, err := c.rebuildResponse(ctx, req.Operation.ID, s)
	return body, responseError(err)
}

func (c *Catalog) rebuildResponse(ctx context.Context, operation string, s replaySummary) (any, error) {
	kind := database.Table
	if strings.HasSuffix(operation, "View") {
		kind = database.View
	}
	file, err := c.metadataForReplay(ctx, s, kind)
	if err != nil {
		return nil, err
	}
	credentials := s.Credentials && c.config.Credentials != nil
	t := file.Table
	switch operation {
	case "createView", "replaceView", "registerView":
		return viewResult(file.View), nil
	case "updateTable":
		return commitResult(ctx, t), nil
	case "unregisterTable":
		return unregisterResult(t), nil
	case "planTableScan", "fetchScanTasks":
		return c.replayPlan(ctx, operation, s, t, credentials)
	case "createTable", "registerTable":
		setETag(ctx, t)
		return c.tableResult(ctx, c.db.Read(), s.id(), t, nil, credentials)
	}
	return nil, fmt.Errorf("operation %s does not support summaries", operation)
}

// replayPlan replans a scan against the first attempt's metadata, since the current metadata may no
// longer contain the snapshot.
func (c *Catalog) replayPlan(ctx context.Context, operation string, s replaySummary, t *tables.Table, credentials bool) (any, error) {
	metadata, err := icebergtypes.NewScanMetadata(t)
	if err != nil {
		return nil, err
	}
	planned := plannedTable{t, s.id(), metadata}
	if operation == "fetchScanTasks" {
		task := new(planning.Task)
		if err := json.Unmarshal(s.Plan, task); err != nil {
			return nil, fmt.Errorf("cannot read the plan task in the summary: %w", err)
		}
		return c.planTaskFiles(ctx, planned, task)
	}
	scan := new(planning.Scan)
	if err := json.Unmarshal(s.Plan, scan); err != nil {
		return nil, fmt.Errorf("cannot read the scan in the summary: %w", err)
	}
	return c.planScanWithID(ctx, planned, scan, credentials)
}
