package catalog

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// Storage identifies the files that a client needs credentials for.
type Storage struct {
	// Namespace and Name identify the table.
	Namespace []string
	Name      string
	// Location is the table's location. A client may have chosen it.
	Location string
	// MetadataLocation is the location of the metadata file, empty for a staged table.
	MetadataLocation string
	// Writable is true if the principal may write and delete files. Otherwise it may only read them.
	Writable bool
}

// Credentials issues storage credentials. Vend must be safe for concurrent use.
type Credentials interface {
	// Vend returns credentials for a table's files. runtime.Principal returns the
	// principal of the request. The credentials are sent to the client and not stored.
	// After an error of the kind fault.Forbidden, the client gets the table without credentials.
	Vend(ctx context.Context, storage Storage) ([]generated.StorageCredential, error)
}

// wantsCredentials reports whether a client asks for credentials that the catalog can issue.
func (c *Catalog) wantsCredentials(delegation []string) bool {
	return c.config.Credentials != nil && slices.ContainsFunc(delegation, func(kind string) bool {
		return strings.TrimSpace(kind) == "vended-credentials"
	})
}

// vend returns credentials with the access that the principal has to a table's files. If it has no
// access, the error has the kind fault.Forbidden.
func (c *Catalog) vend(ctx context.Context, r *database.Reader, id identifier, t *tables.Table) ([]generated.StorageCredential, error) {
	issued := []generated.StorageCredential{}
	if c.config.Credentials == nil {
		return issued, nil
	}
	identity, err := t.Identity()
	if err != nil {
		return issued, err
	}
	storage := Storage{Namespace: id.namespace, Name: id.name, Location: identity.Location, MetadataLocation: t.MetadataLocation}
	access, err := c.accessToStorage(ctx, r, storage)
	if err != nil {
		return issued, err
	}
	storage.Writable = access == writeAccess
	vended, err := c.config.Credentials.Vend(ctx, storage)
	if err != nil {
		return issued, err
	}
	return append(issued, vended...), nil
}

// accessToStorage returns readAccess, writeAccess or an error.
func (c *Catalog) accessToStorage(ctx context.Context, r *database.Reader, s Storage) (access fileAccess, err error) {
	if err := c.files.CheckLocation(s.Location); err != nil {
		return noAccess, fault.New(fault.Forbidden, "Cannot issue credentials: %w", err)
	}
	id := identifier{s.Namespace, s.Name}
	if s.MetadataLocation == "" { // the right to create a table includes writing its first files
		access = writeAccess
	} else if access, err = c.accessTo(ctx, database.Table, id); err != nil {
		return noAccess, err
	}
	if access == noAccess {
		return noAccess, fault.New(fault.Forbidden, "Not authorized to read table %s", id)
	}
	if !c.isolates(s.Location) {
		return access, nil
	}
	shared, err := c.accessToLocation(ctx, r, id, s.Location)
	if err == nil && shared == noAccess {
		err = overlapError(s.Location)
	}
	return min(access, shared), err
}

// vendIfAllowed returns an empty list where vend refuses credentials. The client may have its own, and
// must be able to load the table to change its location.
func (c *Catalog) vendIfAllowed(ctx context.Context, r *database.Reader, id identifier, t *tables.Table) ([]generated.StorageCredential, error) {
	issued, err := c.vend(ctx, r, id, t)
	if fault.Is(err, fault.Forbidden) {
		c.config.Logger.WarnContext(ctx, "no storage credentials were issued", slog.String("table", id.String()), slog.Any("cause", err))
		return issued, nil
	}
	return issued, err
}

// issueCredentials is vendIfAllowed for a request without a transaction.
func (c *Catalog) issueCredentials(ctx context.Context, id identifier, t *tables.Table) ([]generated.StorageCredential, error) {
	return c.vendIfAllowed(ctx, c.db.Read(), id, t)
}

// addCredentials adds credentials to a response. It repeats those of S3 in the table's configuration, for
// clients that do not know the member storage-credentials.
func addCredentials(result *generated.LoadTableResult, issued []generated.StorageCredential) {
	result.StorageCredentials = &issued
	if len(issued) == 1 && issued[0].Config["s3.session-token"] != "" {
		result.Config = &issued[0].Config
	}
}

// loadCredentials returns credentials for a table's files.
func (c *Catalog) loadCredentials(ctx context.Context, in generated.LoadCredentialsInput) (*generated.LoadCredentialsResponse, error) {
	id, t, err := c.getTable(ctx, in.Table)
	if err != nil {
		return nil, err
	}
	issued, err := c.vend(ctx, c.db.Read(), id, t)
	return &generated.LoadCredentialsResponse{StorageCredentials: issued}, responseError(err)
}
