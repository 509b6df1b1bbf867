package catalog

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/planning"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/runtime"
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
	// Writable is true if the principal may write and delete files as well as read them.
	Writable bool
	// Folders lists the table's other directories, such as write.data.path and earlier locations.
	Folders []string
	// Separator is Config.Separator.
	Separator string
}

// CredentialsPath returns the table's loadCredentials path, relative to the catalog's URL.
func (s Storage) CredentialsPath() string {
	sep, err := newSeparator(s.Separator)
	if err != nil {
		sep, _ = newSeparator("") // the default is valid
	}
	return "v1/namespaces/" + sep.namespaceToPath(s.Namespace) + "/tables/" + escapeSegment(s.Name) + "/credentials"
}

// Credentials issues storage credentials. Vend must be safe for concurrent use.
//
// After a table is dropped, its directories stay reserved for its namespace until its credentials
// have expired. The catalog assumes a lifetime of 12 hours unless the implementation has a
// Lifetime() time.Duration method.
type Credentials interface {
	// Vend returns credentials for a table's files. Use runtime.Principal to get the request's
	// principal. The credentials are sent to the client and never stored. If the error has kind
	// fault.Forbidden, the client receives the table without credentials.
	Vend(ctx context.Context, storage Storage) ([]generated.StorageCredential, error)
}

// LimitedCredentials are Credentials that can't cover every set of directories. The catalog rejects
// a commit after which they could no longer cover the table.
type LimitedCredentials interface {
	Credentials
	// Check returns the reason Vend would reject the directories, or nil. It must not block on
	// another service.
	Check(storage Storage) error
}

// wantsCredentials reports whether the client asked for credentials and the catalog vends them.
func (c *Catalog) wantsCredentials(delegation []generated.DataAccess) bool {
	return c.config.Credentials != nil && slices.ContainsFunc(delegation, func(kind generated.DataAccess) bool {
		return strings.TrimSpace(string(kind)) == "vended-credentials"
	})
}

// clientOf identifies the library that sent the request.
func clientOf(ctx context.Context) planning.Client {
	engine := iceberg.EngineOf(http.Header{
		"User-Agent":       {runtime.RequestHeader(ctx, "User-Agent")},
		"X-Client-Version": {runtime.RequestHeader(ctx, "X-Client-Version")},
	})
	switch {
	case engine.IsPyIceberg():
		return planning.PyIceberg
	case engine.MayBeJava():
		return planning.Java
	case engine.IsDuckDB():
		return planning.DuckDB
	}
	return planning.OtherClient
}

// issueCredentials calls OfferCredentials for an existing table.
func (c *Catalog) issueCredentials(ctx context.Context, id entry.Identifier, t *tables.Table) ([]generated.StorageCredential, error) {
	result, err := c.claims.OfferCredentials(ctx, c.db.Read(), id, t, nil, clientOf(ctx) == planning.Java)
	return result.Issued, err
}

// loadCredentials returns credentials for a table's directories.
func (c *Catalog) loadCredentials(ctx context.Context, in generated.LoadCredentialsInput) (*generated.LoadCredentialsResponse, error) {
	id, t, err := c.getTable(ctx, in.Table)
	if err != nil || c.config.Credentials == nil {
		return &generated.LoadCredentialsResponse{StorageCredentials: []generated.StorageCredential{}}, err
	}
	issued, err := c.claims.RenewCredentials(ctx, id, t)
	return &generated.LoadCredentialsResponse{StorageCredentials: issued}, responseError(err)
}

// issuerOf adapts Config.Credentials for package claims.
func issuerOf(config Config) *claims.Issuer {
	if config.Credentials == nil {
		return nil
	}
	convert := func(s claims.Storage) Storage {
		return Storage{s.Namespace, s.Name, s.Location, s.MetadataLocation, s.Writable, s.Folders, config.Separator}
	}
	issuer := &claims.Issuer{Vend: func(ctx context.Context, s claims.Storage) ([]generated.StorageCredential, error) {
		return config.Credentials.Vend(ctx, convert(s))
	}}
	if limited, ok := config.Credentials.(LimitedCredentials); ok {
		issuer.Check = func(s claims.Storage) error { return limited.Check(convert(s)) }
	}
	if expiring, ok := config.Credentials.(interface{ Lifetime() time.Duration }); ok {
		issuer.Lifetime = expiring.Lifetime
	}
	return issuer
}
