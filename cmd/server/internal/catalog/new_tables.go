package catalog

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/runtime"
)

// addedTable is a table that a request creates, stages or registers.
type addedTable struct {
	id entry.Identifier
	// credentials is true if the client asks for credentials.
	credentials bool
	// isRegistered is true if the metadata file already exists.
	isRegistered bool
	// table and result are set by planTable.
	table  *tables.Table
	result *generated.LoadTableResult
}

// planTable plans a table's claims and builds the response before the table is stored. That way a
// failure to obtain credentials changes nothing, and no database lock is held while waiting for
// them.
func (c *Catalog) planTable(ctx context.Context, r *database.Reader, added *addedTable, t *tables.Table, request claims.Request) (*claims.Plan, error) {
	file, err := entry.TableFile(t)
	if err != nil {
		return nil, err
	}
	file.IsWritten = added.isRegistered
	request.ID, request.File = added.id, file
	p, err := c.claims.Plan(ctx, r, request)
	if err != nil {
		return nil, err
	}
	added.table = t
	added.result, err = c.tableResult(ctx, r, added.id, t, p, added.credentials)
	return p, err
}

// respond sets the ETag header and the replay summary, and returns the response.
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
	err = c.inTransaction(ctx, func(tx *database.Tx) error {
		p, err := c.planNewTable(ctx, &tx.Reader, added, creation)
		switch {
		case err != nil:
			return err
		case creation.Stage:
			return c.stageTable(ctx, tx, p)
		}
		return c.createEntry(ctx, tx, p)
	})
	if err != nil {
		return nil, err
	}
	return added.respond(ctx), nil
}

func (c *Catalog) planNewTable(ctx context.Context, r *database.Reader, added *addedTable, creation *tables.CreateRequest) (*claims.Plan, error) {
	n, err := getNamespaceForNewEntry(ctx, r, added.id, database.Table)
	if err != nil {
		return nil, err
	}
	location, err := c.claims.ChooseLocation(ctx, r, creation.Location, added.id, n)
	if err != nil {
		return nil, err
	}
	// A replay may have to rebuild a staged table from its last-updated-ms.
	now := c.config.Now().Truncate(time.Millisecond)
	t, err := creation.Build(location, now, c.claims.UUIDSource(ctx))
	if err != nil {
		return nil, err
	}
	c.deletions.MarkIfLarge(t)
	return c.planTable(ctx, r, added, t, claims.Request{Namespace: n, IsRandom: creation.Location == ""})
}

// stageTable prepares the storage for a table that a later commit creates. If clients can get
// credentials, it claims the table's directories. On a local disk it creates the metadata
// directory, because clients write manifests there before they commit.
func (c *Catalog) stageTable(ctx context.Context, tx *database.Tx, p *claims.Plan) error {
	dir := cmp.Or(p.File.Content.Property("write.metadata.path"), strings.TrimRight(p.File.Location, "/")+"/metadata")
	if err := c.files.MakeFolder(ctx, dir); err != nil {
		return err
	}
	if c.claims.NeedsStagedClaims(p) {
		if err := c.claimStagedDirs(ctx, tx, p); err != nil {
			return err
		}
	}
	return addStaged(ctx, tx, p.Namespace, p.ID.Name, c.config.Now())
}

func (c *Catalog) claimStagedDirs(ctx context.Context, tx *database.Tx, p *claims.Plan) error {
	if err := c.claims.Lock(ctx, tx, p); err != nil {
		return err
	}
	if _, err := lockNamespace(ctx, tx, p); err != nil {
		return err
	}
	return c.claims.StoreStaged(ctx, tx, p)
}

// registration is a request to add a table or view from an existing metadata file.
type registration struct {
	id        entry.Identifier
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

// registerTable adds a table from an existing metadata file. With overwrite set, it replaces any
// table of the same name.
func (c *Catalog) registerTable(ctx context.Context, in generated.RegisterTableInput) (*generated.LoadTableResult, error) {
	r, err := c.parseRegistration(ctx)
	if err != nil {
		return nil, err
	}
	added := &addedTable{id: r.id, isRegistered: true, credentials: c.wantsCredentials(in.XIcebergAccessDelegation)}
	err = c.changeEntry(ctx, r.id, func(tx *database.Tx, e *database.Entry) (change, error) {
		return c.prepareRegistration(ctx, tx, r, added, e)
	})
	if err != nil {
		return nil, err
	}
	return added.respond(ctx), nil
}

// prepareRegistration prepares the insert of a registered table or, if replaced is non-nil, the
// swap that overwrites that entry.
func (c *Catalog) prepareRegistration(
	ctx context.Context, tx *database.Tx, r registration, added *addedTable, replaced *database.Entry,
) (change, error) {
	n, err := getNamespace(ctx, &tx.Reader, r.id.Namespace, database.Unlocked)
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
	if err := c.claims.AuthorizeReadingFile(ctx, &tx.Reader, next.ID, r.location); err != nil {
		return change{}, err
	}
	// Bypass the cache, since the client may have replaced the file.
	text, err := c.files.Read(ctx, r.location)
	if err != nil {
		return change{}, err
	}
	t, err := tables.ParseFile(r.location, text)
	if err != nil {
		return change{}, err
	}
	p, err := c.planTable(ctx, &tx.Reader, added, t, claims.Request{Namespace: n, Base: replaced})
	if err != nil {
		return change{}, err
	}
	if replaced == nil {
		return c.prepareInsert(p), nil
	}
	next.Folders = c.claims.StoredFolders(p.File)
	return change{base: replaced, next: next, file: p.File, claims: p}, nil
}
