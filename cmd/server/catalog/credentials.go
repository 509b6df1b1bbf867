package catalog

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/cmd/server/catalog/planning"
	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/fault"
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
	// Writable is true if the principal may write and delete files. Otherwise it may only read them.
	Writable bool
	// Folders has the table's other folders, such as write.data.path and earlier locations.
	Folders []string
	// Separator is Config.Separator.
	Separator string
}

// CredentialsPath returns the path of loadCredentials for the table, relative to the URL of the catalog.
func (s Storage) CredentialsPath() string {
	sep, err := newSeparator(s.Separator)
	if err != nil {
		sep, _ = newSeparator("") // the default is valid
	}
	return "v1/namespaces/" + sep.namespaceToPath(s.Namespace) + "/tables/" + escapeSegment(s.Name) + "/credentials"
}

func (s Storage) allFolders() []string { return append([]string{s.Location}, s.Folders...) }

// Credentials issues storage credentials. Vend must be safe for concurrent use.
//
// After a table is gone, its folders stay reserved for its namespace until the credentials have expired. The catalog assumes a
// lifetime of 12 hours, unless the type has the method Lifetime() time.Duration.
type Credentials interface {
	// Vend returns credentials for a table's files. runtime.Principal returns the
	// principal of the request. The credentials are sent to the client and not stored.
	// After an error of the kind fault.Forbidden, the client gets the table without credentials.
	Vend(ctx context.Context, storage Storage) ([]generated.StorageCredential, error)
}

// LimitedCredentials are Credentials that cannot cover all sets of folders. The catalog refuses a commit after which they
// could not cover the table any more.
type LimitedCredentials interface {
	Credentials
	// Check returns the reason why Vend would refuse the folders, or nil. It must not wait for a service.
	Check(storage Storage) error
}

// wantsCredentials reports whether a client asks for credentials that the catalog can issue.
func (c *Catalog) wantsCredentials(delegation []string) bool {
	return c.config.Credentials != nil && slices.ContainsFunc(delegation, func(kind string) bool {
		return strings.TrimSpace(kind) == "vended-credentials"
	})
}

// offer has the credentials for a response with a table.
type offer struct {
	issued []generated.StorageCredential
	// isPartial is true if the table has files that the credentials do not cover.
	isPartial bool
}

// offerCredentials returns the credentials for a response, or none if the principal has no access. The client may have its own
// keys, and must be able to load the table to change its location. p is the plan of a new table, or nil.
func (c *Catalog) offerCredentials(ctx context.Context, r *database.Reader, id entry.Identifier, t *tables.Table, p *claimPlan) (offer, error) {
	result := offer{issued: []generated.StorageCredential{}}
	storage, err := c.storageOf(ctx, r, id, t, p)
	if err == nil {
		if file := c.findFileOutside(ctx, t, storage); file != "" {
			result.isPartial = true
			// Java uses its own keys outside of the prefixes of the credentials. Other clients ask by default, and then drop their keys.
			if clientOf(ctx) != planning.Java {
				err = fault.New(fault.Forbidden, "Credentials would not cover %s, which is outside of the table's folders", file)
			}
		}
	}
	if err == nil {
		result.issued, err = c.vend(ctx, storage)
	}
	if fault.Is(err, fault.Forbidden) {
		audit.NoCredentials(ctx, responseMessage(err))
		c.config.Logger.WarnContext(ctx, "no storage credentials were issued", slog.String("table", id.String()), slog.Any("cause", err))
		return result, nil
	}
	return result, err
}

// responseMessage returns the text of an error that a client may see.
func responseMessage(err error) string {
	if problem, ok := errors.AsType[*fault.Error](err); ok {
		return problem.Message
	}
	return ""
}

func clientOf(ctx context.Context) planning.Client {
	return planning.ClientOf(runtime.RequestHeader(ctx, "User-Agent"), runtime.RequestHeader(ctx, "X-Client-Version"))
}

// vend issues credentials, and records them for the audit line. The list is never nil.
func (c *Catalog) vend(ctx context.Context, storage Storage) ([]generated.StorageCredential, error) {
	issued, err := c.config.Credentials.Vend(ctx, storage)
	if err != nil || len(issued) == 0 {
		return []generated.StorageCredential{}, err
	}
	grant := audit.ReadCredentials
	if storage.Writable {
		grant = audit.WriteCredentials
	}
	var prefixes []string
	for _, credential := range issued {
		prefixes = append(prefixes, credential.Prefix)
	}
	audit.Credentials(ctx, grant, prefixes...)
	return issued, nil
}

// issueCredentials is offerCredentials for an existing table.
func (c *Catalog) issueCredentials(ctx context.Context, id entry.Identifier, t *tables.Table) ([]generated.StorageCredential, error) {
	result, err := c.offerCredentials(ctx, c.db.Read(), id, t, nil)
	return result.issued, err
}

// addTo adds the credentials to a response. It repeats those of S3 in the table's configuration, for clients that do not know
// the member storage-credentials. There they replace the client's own keys for all files.
func (o offer) addTo(result *generated.LoadTableResult) {
	result.StorageCredentials = &o.issued
	if merged := mergeCredentials(o.issued); len(merged) == 1 && merged[0].Config["s3.session-token"] != "" && !o.isPartial {
		result.Config = &merged[0].Config
	}
}

// mergeCredentials returns equal credentials as one, with their common prefix. Otherwise it returns the list unchanged.
func mergeCredentials(issued []generated.StorageCredential) []generated.StorageCredential {
	if len(issued) < 2 {
		return issued
	}
	merged := issued[0]
	for _, other := range issued[1:] {
		if !maps.Equal(other.Config, merged.Config) {
			return issued
		}
		for !strings.HasPrefix(other.Prefix, merged.Prefix) {
			merged.Prefix = merged.Prefix[:len(merged.Prefix)-1]
		}
	}
	merged.Prefix = strings.ToValidUTF8(merged.Prefix, "")
	return []generated.StorageCredential{merged}
}

// loadCredentials returns credentials for a table's folders. Java refuses to renew its credentials from a list with several for S3.
func (c *Catalog) loadCredentials(ctx context.Context, in generated.LoadCredentialsInput) (*generated.LoadCredentialsResponse, error) {
	id, t, err := c.getTable(ctx, in.Table)
	if err != nil || c.config.Credentials == nil {
		return &generated.LoadCredentialsResponse{StorageCredentials: []generated.StorageCredential{}}, err
	}
	var issued []generated.StorageCredential
	storage, err := c.storageOf(ctx, c.db.Read(), id, t, nil)
	if err == nil {
		issued, err = c.vend(ctx, storage)
	}
	if fault.Is(err, fault.Forbidden) {
		audit.NoCredentials(ctx, responseMessage(err))
	}
	return &generated.LoadCredentialsResponse{StorageCredentials: mergeCredentials(issued)}, responseError(err)
}
