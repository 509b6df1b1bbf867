package catalog

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/google/uuid"
	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/fault"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/tables"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// getTable returns the table in the request's path, or a 404.
func (c *Catalog) getTable(ctx context.Context, name string) (identifier, *tables.Table, error) {
	id, file, err := c.loadContent(ctx, name, database.Table)
	return id, file.table, err
}

// loadTable returns a table's metadata. If the client has it already, the response has the
// status 304 and no body. A client that asks for credentials always gets a body: after a 304, it
// would use its old credentials, which may have expired.
func (c *Catalog) loadTable(ctx context.Context, in generated.LoadTableInput) (*generated.LoadTableResult, error) {
	mode := tables.AllSnapshots
	if given := in.Snapshots; given != nil {
		var err error
		if mode, err = tables.ParseSnapshotMode(*given); err != nil {
			return nil, responseError(err)
		}
	}
	id, t, err := c.getTable(ctx, in.Table)
	if err != nil {
		return nil, err
	}
	tag := tables.ETag(t.MetadataLocation, mode)
	credentials := c.wantsCredentials(in.XIcebergAccessDelegation)
	if given := in.IfNoneMatch; given != nil && matchesETag(*given, tag) && !credentials {
		runtime.SetStatus(ctx, http.StatusNotModified)
		return nil, nil
	}
	shown, err := t.MetadataFor(mode)
	if err != nil {
		return nil, err
	}
	result, err := c.tableResult(ctx, id, t, credentials)
	if err != nil {
		return nil, err
	}
	result.Metadata = shown
	runtime.SetHeader(ctx, "ETag", tag)
	return result, nil
}

// matchesETag reports whether the header If-None-Match contains an entity tag. Proxies that
// compress responses can add the prefix W/.
func matchesETag(ifNoneMatch, tag string) bool {
	for given := range strings.SplitSeq(ifNoneMatch, ",") {
		given = strings.TrimPrefix(strings.TrimSpace(given), "W/")
		if given == tag || given == "*" {
			return true
		}
	}
	return false
}

// tableExists returns a 404 if the table does not exist.
func (c *Catalog) tableExists(ctx context.Context, in generated.TableExistsInput) error {
	_, _, err := c.loadEntry(ctx, in.Table, database.Table)
	return err
}

// createTable creates a table, or stages a table that a later commit creates.
func (c *Catalog) createTable(ctx context.Context, in generated.CreateTableInput) (*generated.LoadTableResult, error) {
	creation, err := tables.ParseCreate(runtime.RawBody(ctx))
	if err != nil {
		return nil, responseError(err)
	}
	if err := c.checkTypeDepth(ctx); err != nil {
		return nil, err
	}
	id, err := c.pathIdentifier(ctx, creation.Name)
	if err != nil {
		return nil, err
	}
	var t *tables.Table
	if creation.Stage {
		t, err = c.stageTable(ctx, id, creation)
	} else {
		err = c.inTransaction(ctx, func(tx *database.Tx) error {
			t, err = c.insertNewTable(ctx, tx, id, creation)
			return err
		})
	}
	if err != nil {
		return nil, responseError(err)
	}
	return c.respondWithNewTable(ctx, id, t, in.XIcebergAccessDelegation)
}

func (c *Catalog) insertNewTable(ctx context.Context, tx *database.Tx, id identifier, creation *tables.CreateRequest) (*tables.Table, error) {
	n, err := getNamespaceForNewEntry(ctx, &tx.Reader, id, database.Table)
	if err != nil {
		return nil, err
	}
	t, err := creation.Build(c.chooseLocation(creation.Location, id, n), c.config.Now(), uuid.NewString)
	if err != nil {
		return nil, err
	}
	file, err := tableMetadataFile(t)
	if err != nil {
		return nil, err
	}
	return t, c.createEntry(ctx, tx, id, n, file)
}

// stageTable returns the metadata of a table that a later commit creates. The catalog
// does not contain the table yet. On a local disk it creates the folder for metadata, because
// clients write manifests there before they commit.
func (c *Catalog) stageTable(ctx context.Context, id identifier, creation *tables.CreateRequest) (*tables.Table, error) {
	r := c.db.Read()
	n, err := getNamespaceForNewEntry(ctx, r, id, database.Table)
	if err != nil {
		return nil, err
	}
	location := c.chooseLocation(creation.Location, id, n)
	if err := c.authorizeAndSetFolders(ctx, r, &database.Entry{}, c.defaultFolder(id.namespace, n), location); err != nil {
		return nil, err
	}
	staged, err := creation.Build(location, c.config.Now(), uuid.NewString)
	if err != nil {
		return nil, err
	}
	folder := cmp.Or(creation.Property("write.metadata.path"), strings.TrimRight(location, "/")+"/metadata")
	return staged, c.files.MakeFolder(ctx, folder)
}

// registration is a request to add a table or view from an existing metadata file.
type registration struct {
	id        identifier
	location  string
	overwrite bool
}

func (c *Catalog) parseRegistration(ctx context.Context) (registration, error) {
	body, err := parseBody("register request", runtime.RawBody(ctx))
	if err != nil {
		return registration{}, responseError(err)
	}
	name := body.String("name")
	r := registration{location: body.String("metadata-location"), overwrite: body.Bool("overwrite")}
	if body.Err() != nil {
		return r, responseError(body.Err())
	}
	r.id, err = c.pathIdentifier(ctx, name)
	return r, err
}

// registerTable adds a table from an existing metadata file. If the client asks for it, the
// table replaces an existing table with the same name.
func (c *Catalog) registerTable(ctx context.Context, in generated.RegisterTableInput) (*generated.LoadTableResult, error) {
	r, err := c.parseRegistration(ctx)
	if err != nil {
		return nil, err
	}
	var t *tables.Table
	err = c.inTransaction(ctx, func(tx *database.Tx) error {
		return retryOnConflict(ctx, tx, r.id, func(e *database.Entry) (done bool, err error) {
			t, done, err = c.insertRegisteredTable(ctx, tx, r, e)
			return done, err
		})
	})
	if err != nil {
		return nil, err
	}
	return c.respondWithNewTable(ctx, r.id, t, in.XIcebergAccessDelegation)
}

// insertRegisteredTable adds a table, or replaces the entry with its name. It returns false if
// another request has changed the entry since it was read.
func (c *Catalog) insertRegisteredTable(
	ctx context.Context, tx *database.Tx, r registration, replaced *database.Entry,
) (_ *tables.Table, done bool, _ error) {
	n, err := getNamespace(ctx, &tx.Reader, r.id.namespace, database.Unlocked)
	if err != nil {
		return nil, false, err
	}
	next := &database.Entry{MetadataLocation: r.location}
	if replaced != nil {
		if replaced.Kind == database.View || !r.overwrite {
			return nil, false, nameTakenError(r.id, database.Table, replaced.Kind)
		}
		next.ID = replaced.ID
	}
	if err := c.authorizeReadingFile(ctx, &tx.Reader, next.ID, r.location); err != nil {
		return nil, false, err
	}
	text, err := c.files.Read(ctx, r.location)
	if err != nil {
		return nil, false, err
	}
	t, err := tables.ParseFile(r.location, text)
	if err != nil {
		return nil, false, err
	}
	file, err := tableMetadataFile(t)
	if err != nil {
		return nil, false, err
	}
	file.written = true
	if replaced == nil {
		inserted, err := c.insertEntry(ctx, tx, r.id, n, file)
		return t, inserted, err
	}
	if err := c.authorizeAndSetFolders(ctx, &tx.Reader, next, c.defaultFolder(r.id.namespace, n), file.location); err != nil {
		return nil, false, err
	}
	swapped, err := tx.Swap(ctx, replaced, r.location, file.uuid)
	if err != nil || !swapped {
		return nil, false, err
	}
	return t, true, tx.ReplaceFolders(ctx, next)
}

// dropTable removes a table from the catalog. If the client asks for a purge, RunDeletions deletes
// its files later. Otherwise they stay, and the table can be registered again.
func (c *Catalog) dropTable(ctx context.Context, in generated.DropTableInput) error {
	purge := in.PurgeRequested != nil && *in.PurgeRequested
	_, err := c.dropEntry(ctx, in.Table, database.Table, func(tx *database.Tx, e *database.Entry) error {
		if !purge {
			return nil
		}
		return tx.ScheduleDeletion(ctx, database.DeleteTable, e.MetadataLocation, c.config.Now())
	})
	return err
}

// unregisterTable removes a table from the catalog, keeps its files, and returns its
// metadata.
func (c *Catalog) unregisterTable(ctx context.Context, in generated.UnregisterTableInput) (*generated.UnregisterTableResult, error) {
	var t *tables.Table
	id, err := c.dropEntry(ctx, in.Table, database.Table, func(_ *database.Tx, e *database.Entry) error {
		file, err := c.contentOf(ctx, e)
		if fault.Is(err, fault.NotFound) {
			return missingMetadataError(ctx, e.MetadataLocation)
		}
		t = file.table
		return err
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

// respondWithNewTable returns the response for a table that was created or registered. It also sets
// the ETag header, and summarizes the response for replays.
func (c *Catalog) respondWithNewTable(ctx context.Context, id identifier, t *tables.Table, delegation []string) (*generated.LoadTableResult, error) {
	credentials := c.wantsCredentials(delegation)
	result, err := c.tableResult(ctx, id, t, credentials)
	if err == nil {
		setETag(ctx, t)
		summarizeTableForReplay(ctx, id, t, credentials)
	}
	return result, err
}

func (c *Catalog) tableResult(ctx context.Context, id identifier, t *tables.Table, credentials bool) (*generated.LoadTableResult, error) {
	result := &generated.LoadTableResult{Metadata: t.Metadata}
	if t.MetadataLocation != "" {
		result.MetadataLocation = nullable.NewNullableWithValue(t.MetadataLocation)
	}
	if !credentials {
		return result, nil
	}
	issued, err := c.issueCredentials(ctx, id, t)
	result.StorageCredentials = &issued
	return result, err
}

// setETag sets the entity tag of a table with all snapshots. A staged table has no tag.
func setETag(ctx context.Context, t *tables.Table) {
	if t.MetadataLocation != "" {
		runtime.SetHeader(ctx, "ETag", tables.ETag(t.MetadataLocation, tables.AllSnapshots))
	}
}
