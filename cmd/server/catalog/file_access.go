package catalog

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/runtime"
)

// fileAccess is a principal's access to files. Each value includes the smaller values.
type fileAccess int

const (
	noAccess fileAccess = iota
	readAccess
	writeAccess
)

// allows reports whether the principal has a right. Only a failure of the authorizer with a 5xx is an error.
func (c *Catalog) allows(ctx context.Context, access Access) (bool, error) {
	if c.authorizer == nil {
		return true, nil
	}
	return decision(c.authorizer.Allows(ctx, runtime.Principal(ctx), access))
}

// allowsAll is allows for the pattern of a merged claim. If the authorizer knows no patterns, the result is false: it could
// allow the text "tmp_*" although it denies one of the names.
func (c *Catalog) allowsAll(ctx context.Context, access Access) (bool, error) {
	if patterns, ok := c.authorizer.(PatternAuthorizer); ok {
		return decision(patterns.AllowsAll(ctx, runtime.Principal(ctx), access))
	}
	return c.authorizer == nil, nil
}

// decision converts the result of an authorizer to that of allows.
func decision(allowed bool, err error) (bool, error) {
	if response, ok := errors.AsType[*runtime.Error](err); ok && !isClientError(response) {
		return false, err
	}
	return allowed && err == nil, nil
}

// accessTo returns the principal's access to the files of a table or view.
func (c *Catalog) accessTo(ctx context.Context, kind database.Kind, id entry.Identifier) (fileAccess, error) {
	return greatestAccess(ctx, c.allows, kind, id)
}

func greatestAccess(ctx context.Context, allows func(context.Context, Access) (bool, error), kind database.Kind, id entry.Identifier) (fileAccess, error) {
	access := noAccess
	for _, action := range []Action{ActionRead, ActionWrite} {
		if allowed, err := allows(ctx, Access{action, string(kind), id.Namespace, id.Name}); !allowed {
			return access, err
		}
		access++
	}
	return access, nil
}

// accessToRoot returns the principal's access to files that have no owner.
func (c *Catalog) accessToRoot(ctx context.Context) (fileAccess, error) {
	return c.accessTo(ctx, database.NamespaceKind, entry.Identifier{})
}

// accessToClaim returns the principal's access to the files in the claim of a table or view.
func (c *Catalog) accessToClaim(ctx context.Context, claim database.Claim) (fileAccess, error) {
	if claim.Name == "" {
		return c.accessToRoot(ctx)
	}
	if claim.Principal == ofMergedClaim {
		return greatestAccess(ctx, c.allowsAll, claim.Kind, entry.Identifier{Namespace: claim.Namespace, Name: claim.Name})
	}
	if claim.Principal == principalID(ctx) { // the right to create a table includes its first files
		if allowed, err := c.allows(ctx, Access{ActionCreate, kindTable, claim.Namespace, claim.Name}); allowed || err != nil {
			return writeAccess, err
		}
	}
	return c.accessTo(ctx, claim.Kind, entry.Identifier{Namespace: claim.Namespace, Name: claim.Name})
}

// principalID identifies the principal in a claim. It is a hash, because an authenticator may use a token as the name.
func principalID(ctx context.Context) string {
	sum := sha256.Sum256([]byte(runtime.Principal(ctx)))
	return hex.EncodeToString(sum[:])
}

// uuidSource returns the source of UUIDs for new metadata. With credentials, they end with a mark of the principal.
//
// A request writes its metadata file before it claims the folder. If the request runs again, or twice at the same time, it finds
// that file. The mark in the name shows that the file is not foreign.
func (c *Catalog) uuidSource(ctx context.Context) func() string {
	if c.config.Credentials == nil || c.authorizer == nil {
		return uuid.NewString
	}
	return func() string {
		id := uuid.NewString()
		return id[:len(id)-markLength] + principalID(ctx)[:markLength]
	}
}

// markLength leaves 90 random bits in a UUID.
const markLength = 8

// hasMark reports whether the catalog has written a metadata file for the principal.
func hasMark(ctx context.Context, name string) bool {
	name, ok := strings.CutSuffix(name, metadataSuffix)
	return ok && strings.HasSuffix(strings.TrimSuffix(name, ".gz"), principalID(ctx)[:markLength])
}

// hasFiles reports whether the folder of a claim may have files. ignore is as for files.Store.HasFiles.
func (c *Catalog) hasFiles(ctx context.Context, claim database.Claim, ignore func(name string) bool) (bool, error) {
	if c.files.CheckLocation(claim.Location) != nil { // the settings have changed, so the catalog cannot look
		return true, nil
	}
	if claim.Purpose != database.ForFile {
		found, err := c.files.HasFiles(ctx, claim.Location, ignore)
		if err == nil && !found && strings.Contains(withoutScheme(claim.Location), "//") { // some stores ignore the second slash
			return c.files.HasFiles(ctx, claim.Path, ignore)
		}
		return found, err
	}
	_, err := c.files.Stat(ctx, claim.Location)
	if fault.Is(err, fault.NotFound) {
		return false, nil
	}
	return err == nil, err
}

// isAbandoned reports whether a claim belongs to a dropped table or view whose files are gone, or was released.
func (c *Catalog) isAbandoned(ctx context.Context, claim database.Claim) (bool, error) {
	if claim.State != database.Dropped {
		return claim.State == database.Released, nil
	}
	found, err := c.hasFiles(ctx, claim, nil)
	return !found && err == nil, err
}
