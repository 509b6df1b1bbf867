package claims

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// Storage identifies the files that a client needs credentials for. See catalog.Storage for the
// fields.
type Storage struct {
	Namespace                        []string
	Name, Location, MetadataLocation string
	Writable                         bool
	Folders                          []string
}

func (s Storage) allDirs() []string { return append([]string{s.Location}, s.Folders...) }

// Issuer holds the methods of a catalog.Credentials. Check and Lifetime are optional.
type Issuer struct {
	Vend     func(ctx context.Context, storage Storage) ([]generated.StorageCredential, error)
	Check    func(storage Storage) error
	Lifetime func() time.Duration
}

// Offer holds the credentials to include in a table response.
type Offer struct {
	Issued []generated.StorageCredential
	// isPartial is true if the table may have files that the credentials do not cover.
	isPartial bool
}

// OfferCredentials returns the credentials for a table response. If they are forbidden it returns
// an empty offer rather than an error, because the client may have its own keys, and must be able
// to load the table in order to change its location. p is the plan of a new table, or nil.
func (k *Keeper) OfferCredentials(
	ctx context.Context, r *database.Reader, id entry.Identifier, t *tables.Table, p *Plan, isJava bool,
) (Offer, error) {
	result := Offer{Issued: []generated.StorageCredential{}}
	storage, err := k.storageOf(ctx, r, id, t, p)
	if err == nil {
		err = k.checkCoverage(ctx, t, storage)
		result.isPartial = fault.Is(err, fault.Forbidden)
	}
	// Partial credentials are safe for Java, which uses its own keys outside their prefixes. Other
	// clients request credentials by default and then stop using their own keys.
	if result.isPartial && isJava {
		err = nil
	}
	if err == nil {
		result.Issued, err = k.vend(ctx, storage)
	}
	if fault.Is(err, fault.Forbidden) {
		audit.NoCredentials(ctx, responseMessage(err))
		k.config.Logger.WarnContext(ctx, "no storage credentials were issued", slog.String("table", id.String()),
			slog.Any("cause", errors.Join(err, errors.Unwrap(err))))
		return result, nil
	}
	return result, err
}

// checkCoverage returns nil only if credentials for storage cover all of t's files. The error has
// kind fault.Unavailable if a later request may be able to tell, and fault.Forbidden otherwise.
func (k *Keeper) checkCoverage(ctx context.Context, t *tables.Table, storage Storage) error {
	file, err := k.findFileOutside(ctx, t, storage)
	switch {
	case fault.Is(err, fault.Unavailable):
		return err
	// A retry would fail too, and clients must be able to load and repair the table.
	case err != nil:
		return fault.Wrap(err, fault.Forbidden, "Credentials might not cover all of the table's files, because the server cannot read its manifests")
	case file != "":
		return fault.New(fault.Forbidden, "Credentials would not cover %s, which is outside the table's directories", file)
	}
	return nil
}

// responseMessage returns the part of err that is safe to show to a client.
func responseMessage(err error) string {
	if problem, ok := errors.AsType[*fault.Error](err); ok {
		return problem.Message
	}
	return ""
}

// vend issues credentials and adds them to the audit line. The result is never nil.
func (k *Keeper) vend(ctx context.Context, storage Storage) ([]generated.StorageCredential, error) {
	issued, err := k.config.Credentials.Vend(ctx, storage)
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

// AddTo adds the credentials to a response. For clients that don't know the storage-credentials
// field, it also copies S3 credentials into the table's config. There they replace the client's own
// keys for all files, so a partial offer isn't copied.
func (o Offer) AddTo(result *generated.LoadTableResult) {
	result.StorageCredentials = o.Issued
	if merged := mergeCredentials(o.Issued); len(merged) == 1 && merged[0].Config["s3.session-token"] != "" && !o.isPartial {
		result.Config = merged[0].Config
	}
}

// mergeCredentials collapses identical credentials into one with their common prefix. If any
// differ, it returns the list unchanged.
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

// RenewCredentials returns the credentials for loadCredentials. They are merged, because Java won't
// refresh from a list with several S3 credentials.
func (k *Keeper) RenewCredentials(ctx context.Context, id entry.Identifier, t *tables.Table) (issued []generated.StorageCredential, err error) {
	storage, err := k.storageOf(ctx, k.db.Read(), id, t, nil)
	if err == nil {
		issued, err = k.vend(ctx, storage)
	}
	if fault.Is(err, fault.Forbidden) {
		audit.NoCredentials(ctx, responseMessage(err))
	}
	return mergeCredentials(issued), err
}
