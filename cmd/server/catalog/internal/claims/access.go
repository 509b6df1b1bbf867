package claims

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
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

// Right is an action on a namespace, table or view, as in catalog.Access.
type Right struct {
	Action    string
	Kind      database.Kind
	Namespace []string
	Name      string
}

// The actions that decide about files.
const actionRead, actionWrite, actionCreate = "read", "write", "create"

// Rules reports the rights of the principal in a context. Its functions return an error only if they cannot decide.
type Rules struct {
	Allows func(context.Context, Right) (bool, error)
	// AllowsAll treats each star in the name as any text. It is optional.
	AllowsAll func(context.Context, Right) (bool, error)
}

// SetRules sets the rights of principals. Nil allows everything. Call it before the first request.
func (k *Keeper) SetRules(rules *Rules) { k.rules.Store(rules) }

func (k *Keeper) hasRules() bool { return k.rules.Load() != nil }

// allows reports whether the principal has a right.
func (k *Keeper) allows(ctx context.Context, perm Right) (bool, error) {
	if rules := k.rules.Load(); rules != nil {
		return rules.Allows(ctx, perm)
	}
	return true, nil
}

// allowsAll is allows for the pattern of a merged claim. If the rules know no patterns, the result is false: they could
// allow the text "tmp_*" although they deny one of the names.
func (k *Keeper) allowsAll(ctx context.Context, perm Right) (bool, error) {
	rules := k.rules.Load()
	if rules != nil && rules.AllowsAll != nil {
		return rules.AllowsAll(ctx, perm)
	}
	return rules == nil, nil
}

// accessTo returns the principal's access to the files of a table or view.
func (k *Keeper) accessTo(ctx context.Context, kind database.Kind, id entry.Identifier) (fileAccess, error) {
	return greatestAccess(ctx, k.allows, kind, id)
}

func greatestAccess(ctx context.Context, allows func(context.Context, Right) (bool, error), kind database.Kind, id entry.Identifier) (fileAccess, error) {
	access := noAccess
	for _, action := range []string{actionRead, actionWrite} {
		if allowed, err := allows(ctx, Right{action, kind, id.Namespace, id.Name}); !allowed {
			return access, err
		}
		access++
	}
	return access, nil
}

// accessToRoot returns the principal's access to files that have no owner.
func (k *Keeper) accessToRoot(ctx context.Context) (fileAccess, error) {
	return k.accessTo(ctx, database.NamespaceKind, entry.Identifier{})
}

// accessToClaim returns the principal's access to the files in the claim of a table or view.
func (k *Keeper) accessToClaim(ctx context.Context, claim database.Claim) (fileAccess, error) {
	if claim.Name == "" {
		return k.accessToRoot(ctx)
	}
	if claim.Principal == mergedPrincipal {
		return greatestAccess(ctx, k.allowsAll, claim.Kind, entry.Identifier{Namespace: claim.Namespace, Name: claim.Name})
	}
	if claim.Principal == principalID(ctx) { // the right to create a table includes its first files
		if allowed, err := k.allows(ctx, Right{actionCreate, database.Table, claim.Namespace, claim.Name}); allowed || err != nil {
			return writeAccess, err
		}
	}
	return k.accessTo(ctx, claim.Kind, entry.Identifier{Namespace: claim.Namespace, Name: claim.Name})
}

// principalID identifies the principal in a claim. It is a hash, because an authenticator may use a token as the name.
func principalID(ctx context.Context) string {
	sum := sha256.Sum256([]byte(runtime.Principal(ctx)))
	return hex.EncodeToString(sum[:])
}

// UUIDSource returns the source of UUIDs for new metadata. With credentials, they end with a mark of the principal.
//
// A request writes its metadata file before it claims the folder. If the request runs again, or twice at the same time, it finds
// that file. The mark in the name shows that the file is not foreign.
func (k *Keeper) UUIDSource(ctx context.Context) func() string {
	if k.config.Credentials == nil || !k.hasRules() {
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
func (k *Keeper) hasFiles(ctx context.Context, claim database.Claim, ignore func(name string) bool) (bool, error) {
	if k.files.CheckLocation(claim.Location) != nil { // the settings have changed, so the catalog cannot look
		return true, nil
	}
	if claim.Purpose != database.ForFile {
		found, err := k.files.HasFiles(ctx, claim.Location, ignore)
		if err == nil && !found && strings.Contains(withoutScheme(claim.Location), "//") { // some stores ignore the second slash
			return k.files.HasFiles(ctx, claim.Path, ignore)
		}
		return found, err
	}
	_, err := k.files.Stat(ctx, claim.Location)
	if fault.Is(err, fault.NotFound) {
		return false, nil
	}
	return err == nil, err
}

// isAbandoned reports whether a claim belongs to a dropped table or view whose files are gone, or was released.
func (k *Keeper) isAbandoned(ctx context.Context, claim database.Claim) (bool, error) {
	if claim.State != database.Dropped {
		return claim.State == database.Released, nil
	}
	found, err := k.hasFiles(ctx, claim, nil)
	return !found && err == nil, err
}
