package catalog

import (
	"cmp"
	"context"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/runtime"
)

// addedTable is a table that a request creates, stages or registers.
type addedTable struct {
	id identifier
	// credentials is true if the client asks for credentials.
	credentials bool
	// table and result are set by prepareResponse.
	table  *tables.Table
	result *generated.LoadTableResult
}

// prepareResponse builds the response before the table is stored. So a failure to get credentials
// changes nothing, and the database is not locked while the catalog waits for them.
func (c *Catalog) prepareResponse(ctx context.Context, r *database.Reader, added *addedTable, t *tables.Table) (err error) {
	added.table = t
	added.result, err = c.tableResult(ctx, r, added.id, t, added.credentials)
	return err
}

// respond returns the response. It also sets the ETag header, and summarizes the response for replays.
func (a *addedTable) respond(ctx context.Context) *generated.LoadTableResult {
	setETag(ctx, a.table)
	summarizeTableForReplay(ctx, a.id, a.table, a.credentials)
	return a.result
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
	added := &addedTable{id: id, credentials: c.wantsCredentials(in.XIcebergAccessDelegation)}
	if creation.Stage {
		err = c.stageTable(ctx, added, creation)
	} else {
		err = c.inTransaction(ctx, func(tx *database.Tx) error { return c.insertNewTable(ctx, tx, added, creation) })
	}
	if err != nil {
		return nil, responseError(err)
	}
	return added.respond(ctx), nil
}

func (c *Catalog) insertNewTable(ctx context.Context, tx *database.Tx, added *addedTable, creation *tables.CreateRequest) error {
	id := added.id
	n, err := getNamespaceForNewEntry(ctx, &tx.Reader, id, database.Table)
	if err != nil {
		return err
	}
	t, err := creation.Build(c.chooseLocation(creation.Location, id, n), c.config.Now(), uuid.NewString)
	if err != nil {
		return err
	}
	file, err := tableMetadataFile(t)
	if err != nil {
		return err
	}
	if err := c.prepareResponse(ctx, &tx.Reader, added, t); err != nil {
		return err
	}
	return c.createEntry(ctx, tx, id, n, file)
}

// stageTable builds the metadata of a table that a later commit creates. The catalog
// does not contain the table yet. On a local disk it creates the folder for metadata, because
// clients write manifests there before they commit.
func (c *Catalog) stageTable(ctx context.Context, added *addedTable, creation *tables.CreateRequest) error {
	id := added.id
	r := c.db.Read()
	n, err := getNamespaceForNewEntry(ctx, r, id, database.Table)
	if err != nil {
		return err
	}
	location := c.chooseLocation(creation.Location, id, n)
	if err := c.authorizeAndSetFolders(ctx, r, &database.Entry{}, c.defaultFolder(id.namespace, n), location); err != nil {
		return err
	}
	staged, err := creation.Build(location, c.config.Now(), uuid.NewString)
	if err != nil {
		return err
	}
	if err := c.prepareResponse(ctx, r, added, staged); err != nil {
		return err
	}
	folder := cmp.Or(creation.Property("write.metadata.path"), strings.TrimRight(location, "/")+"/metadata")
	return c.files.MakeFolder(ctx, folder)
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
	added := &addedTable{id: r.id, credentials: c.wantsCredentials(in.XIcebergAccessDelegation)}
	err = c.changeEntry(ctx, r.id, func(tx *database.Tx, e *database.Entry) (change, error) {
		return c.prepareRegistration(ctx, tx, r, added, e)
	})
	if err != nil {
		return nil, err
	}
	return added.respond(ctx), nil
}

// prepareRegistration prepares a new table, or the replacement of the entry with its name.
func (c *Catalog) prepareRegistration(
	ctx context.Context, tx *database.Tx, r registration, added *addedTable, replaced *database.Entry,
) (change, error) {
	n, err := getNamespace(ctx, &tx.Reader, r.id.namespace, database.Unlocked)
	if err != nil {
		return change{}, err
	}
	next := &database.Entry{MetadataLocation: r.location}
	if replaced != nil {
		if replaced.Kind == database.View || !r.overwrite {
			return change{}, nameTakenError(r.id, database.Table, replaced.Kind)
		}
		next.ID = replaced.ID
	}
	if err := c.authorizeReadingFile(ctx, &tx.Reader, next.ID, r.location); err != nil {
		return change{}, err
	}
	text, err := c.files.Read(ctx, r.location) // never from the cache: the client may have replaced the file
	if err != nil {
		return change{}, err
	}
	t, err := tables.ParseFile(r.location, text)
	if err != nil {
		return change{}, err
	}
	file, err := tableMetadataFile(t)
	if err != nil {
		return change{}, err
	}
	if err := c.prepareResponse(ctx, &tx.Reader, added, t); err != nil {
		return change{}, err
	}
	file.written = true
	if replaced == nil {
		return c.prepareInsert(ctx, tx, r.id, n, file)
	}
	if err := c.authorizeAndSetFolders(ctx, &tx.Reader, next, c.defaultFolder(r.id.namespace, n), file.location); err != nil {
		return change{}, err
	}
	return change{base: replaced, next: next, file: file}, nil
}
