package catalog

import (
	"context"

	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/planning"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/runtime"
)

// getTable returns the table in the request's path, or a 404.
func (c *Catalog) getTable(ctx context.Context, name string) (entry.Identifier, *tables.Table, error) {
	id, file, err := c.loadContent(ctx, name, database.Table)
	return id, file.Table, err
}

// loadTable returns a table's metadata, or 304 if the client already has it. A client that asks for
// credentials always gets a full response, because after a 304 it would keep using old credentials
// that may have expired.
func (c *Catalog) loadTable(ctx context.Context, in generated.LoadTableInput) (*generated.LoadTableResult, error) {
	if in.Namespace == "" { // Authorize checks this too, but that hook is optional
		return nil, noTableInRoot()
	}
	mode := tables.AllSnapshots
	if given := in.Snapshots; given != nil {
		var err error
		if mode, err = tables.ParseSnapshotMode(string(*given)); err != nil {
			return nil, responseError(err)
		}
	}
	id, t, err := c.getTable(ctx, in.Table)
	if err != nil {
		return nil, err
	}
	tag := t.ETag(mode)
	credentials := c.wantsCredentials(in.XIcebergAccessDelegation)
	if !credentials && runtime.NotModified(ctx, tag) {
		return nil, nil
	}
	shown, err := t.MetadataFor(mode)
	if err != nil {
		return nil, err
	}
	result, err := c.tableResult(ctx, c.db.Read(), id, t, nil, credentials)
	if err != nil {
		return nil, responseError(err)
	}
	result.Metadata = shown
	runtime.SetHeader(ctx, "ETag", tag)
	return result, nil
}

// tableExists returns a 404 if the table does not exist.
func (c *Catalog) tableExists(ctx context.Context, in generated.TableExistsInput) error {
	_, _, err := c.loadEntry(ctx, in.Table, database.Table)
	return err
}

// dropTable removes a table from the catalog. If the client asks for a purge, RunDeletions deletes
// its files later. Otherwise they stay, and the table can be registered again.
func (c *Catalog) dropTable(ctx context.Context, in generated.DropTableInput) error {
	purge := in.PurgeRequested != nil && *in.PurgeRequested
	_, err := c.dropEntry(ctx, in.Table, database.Table, purge, func(tx *database.Tx, e *database.Entry) error {
		if !purge {
			return nil
		}
		return c.deletions.SchedulePurge(ctx, tx, e)
	})
	return err
}

// unregisterTable removes a table from the catalog, keeps its files, and returns its metadata.
func (c *Catalog) unregisterTable(ctx context.Context, in generated.UnregisterTableInput) (*generated.UnregisterTableResult, error) {
	var t *tables.Table
	id, err := c.dropEntry(ctx, in.Table, database.Table, false, func(tx *database.Tx, e *database.Entry) error {
		file, err := c.contentOf(ctx, e)
		if err != nil {
			return readErrorUnlessChanged(ctx, tx, e, err)
		}
		t = file.Table
		return nil
	})
	if err != nil {
		return nil, err
	}
	summarizeTableForReplay(ctx, id, t, false)
	return unregisterResult(t), nil
}

func unregisterResult(t *tables.Table) *generated.UnregisterTableResult {
	return &generated.UnregisterTableResult{Metadata: t.Metadata, MetadataLocation: t.MetadataLocation}
}

// renameTable changes the name and the namespace of a table.
func (c *Catalog) renameTable(ctx context.Context, _ generated.RenameTableInput) error {
	return c.rename(ctx, database.Table)
}

// tableResult builds the response for a table. p is the claim plan of a new table, or nil.
func (c *Catalog) tableResult(
	ctx context.Context, r *database.Reader, id entry.Identifier, t *tables.Table, p *claims.Plan, credentials bool,
) (*generated.LoadTableResult, error) {
	result := &generated.LoadTableResult{Metadata: t.Metadata}
	if t.MetadataLocation != "" {
		result.MetadataLocation = nullable.NewNullableWithValue(t.MetadataLocation)
	}
	if !credentials {
		return result, nil
	}
	offered, err := c.claims.OfferCredentials(ctx, r, id, t, p, clientOf(ctx) == planning.Java)
	offered.AddTo(result)
	return result, err
}

// setETag sets the ETag for a table with all its snapshots. Staged tables have none.
func setETag(ctx context.Context, t *tables.Table) {
	if t.MetadataLocation != "" {
		runtime.SetHeader(ctx, "ETag", t.ETag(tables.AllSnapshots))
	}
}
