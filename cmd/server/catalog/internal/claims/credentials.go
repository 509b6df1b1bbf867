package claims

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"time"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// Storage identifies the files that a client needs credentials for. catalog.Storage describes the fields.
type Storage struct {
	Namespace                        []string
	Name, Location, MetadataLocation string
	Writable                         bool
	Folders                          []string
}

func (s Storage) allDirs() []string { return append([]string{s.Location}, s.Folders...) }

// Issuer has the methods of catalog.Credentials. Check and Lifetime are optional.
type Issuer struct {
	Vend     func(ctx context.Context, storage Storage) ([]generated.StorageCredential, error)
	Check    func(storage Storage) error
	Lifetime func() time.Duration
}

// Offer has the credentials for a response with a table.
type Offer struct {
	Issued []generated.StorageCredential
	// isPartial is true if the table may have files that the credentials do not cover.
	isPartial bool
}

// OfferCredentials returns the credentials for a response, or none if the principal has no access. The client may have its own
// keys, and must be able to load the table to change its location. p is the plan of a new table, or nil.
func (k *Keeper) OfferCredentials(
	ctx context.Context, r *database.Reader, id entry.Identifier, t *tables.Table, p *Plan, isJava bool,
) (Offer, error) {
	result := Offer{Issued: []generated.StorageCredential{}}
	storage, err := k.storageOf(ctx, r, id, t, p)
	if err == nil {
		err = k.checkCoverage(ctx, t, storage)
		result.isPartial = fault.Is(err, fault.Forbidden)
	}
	// Java uses its own keys outside of the prefixes of the credentials. Other clients ask by default, and then drop their keys.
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

// checkCoverage returns nil only if credentials for the storage cover all files of a table. The error has the kind
// fault.Unavailable if a later request can find that out, and otherwise fault.Forbidden.
func (k *Keeper) checkCoverage(ctx context.Context, t *tables.Table, storage Storage) error {
	file, err := k.findFileOutside(ctx, t, storage)
	switch {
	case fault.Is(err, fault.Unavailable):
		return err
	case err != nil: // a retry would fail too, and a client must be able to load the table to repair it
		return fault.Wrap(err, fault.Forbidden, "Credentials may not cover all files of the table, because the server cannot read its manifests")
	case file != "":
		return fault.New(fault.Forbidden, "Credentials would not cover %s, which is outside of the table's folders", file)
	}
	return nil
}

// responseMessage returns the text of an error that a client may see.
func responseMessage(err error) string {
	if problem, ok := errors.AsType[*fault.Error](err); ok {
		return problem.Message
	}
	return ""
}

// vend issues credentials, and records them for the audit line. The list is never nil.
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

// AddTo adds the credentials to a response. It repeats those of S3 in the table's configuration, for clients that do not know
// the member storage-credentials. There they replace the client's own keys for all files.
func (o Offer) AddTo(result *generated.LoadTableResult) {
	result.StorageCredentials = &o.Issued
	if merged := mergeCredentials(o.Issued); len(merged) == 1 && merged[0].Config["s3.session-token"] != "" && !o.isPartial {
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

// RenewCredentials returns the credentials for loadCredentials. Java refuses to renew its credentials from a list with several for S3.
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
