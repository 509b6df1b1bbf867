package claims

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/runtime"
)

// fileAccess is a principal's level of access to files. Each level includes the lower ones.
type fileAccess int

const (
	noAccess fileAccess = iota
	readAccess
	writeAccess
)

// Right is a permission to perform an action on a namespace, table or view. It mirrors
// catalog.Access.
type Right struct {
	Action    string
	Kind      database.Kind
	Namespace []string
	Name      string
}

// The actions that govern access to files.
const actionRead, actionWrite, actionCreate = "read", "write", "create"

// Rules decides what the principal in a context may do. Its functions return an error only if they
// can't decide.
type Rules struct {
	Allows func(context.Context, Right) (bool, error)
	// AllowsAll treats each * in the name as a wildcard. It is optional.
	AllowsAll func(context.Context, Right) (bool, error)
}

// SetRules sets the access rules; nil allows everything. It must be called before serving requests.
func (k *Keeper) SetRules(rules *Rules) { k.rules.Store(rules) }

func (k *Keeper) hasRules() bool { return k.rules.Load() != nil }

func (k *Keeper) allows(ctx context.Context, perm Right) (bool, error) {
	if rules := k.rules.Load(); rules != nil {
		return rules.Allows(ctx, perm)
	}
	return true, nil
}

// allowsAll is like allows, for the name pattern of a merged claim. It returns false if the rules
// don't support patterns, because they might allow the literal name "tmp_*" while denying a name
// that it matches.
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

// accessToRoot returns the principal's access to the root namespace, which governs files that have
// no owner.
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
	if claim.Principal == principalID(ctx) { // permission to create a table covers its first files
		allowed, err := k.allows(ctx, Right{actionCreate, database.Table, claim.Namespace, claim.Name})
		if err != nil {
			return noAccess, err
		}
		if allowed {
			return writeAccess, nil
		}
	}
	return k.accessTo(ctx, claim.Kind, entry.Identifier{Namespace: claim.Namespace, Name: claim.Name})
}

// principalID returns the ID under which claims store the principal. It is a hash, because an
// authenticator may use a token as the principal's name.
func principalID(ctx context.Context) string {
	sum := sha256.Sum256([]byte(runtime.Principal(ctx)))
	return hex.EncodeToString(sum[:])
}

// UUIDSource returns the UUID generator for new metadata. If the catalog has both credentials and
// rules, each UUID ends with a mark derived from the principal.
//
// A request writes its metadata file before it claims the directory, so a rerun or a concurrent
// duplicate finds that file there. The mark in the file name shows that it isn't someone else's.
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

// hasMark reports whether name is a metadata file that the catalog wrote for this principal.
func hasMark(ctx context.Context, name string) bool {
	name, ok := strings.CutSuffix(name, metadataSuffix)
	return ok && strings.HasSuffix(strings.TrimSuffix(name, ".gz"), principalID(ctx)[:markLength])
}

// hasFiles reports whether a claim's directory may contain files. ignore is as for
// files.Store.HasFiles.
func (k *Keeper) hasFiles(ctx context.Context, claim database.Claim, ignore func(name string) bool) (bool, error) {
	if k.files.CheckLocation(claim.Location) != nil { // no longer allowed, so it can't be listed
		return true, nil
	}
	if claim.Purpose != database.ForFile {
		found, err := k.files.HasFiles(ctx, claim.Location, ignore)
		// Some stores collapse repeated slashes.
		if err == nil && !found && strings.Contains(withoutScheme(claim.Location), "//") {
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

// isAbandoned reports whether a claim was released, or belongs to a dropped table or view whose
// files are gone.
func (k *Keeper) isAbandoned(ctx context.Context, claim database.Claim) (bool, error) {
	if claim.State != database.Dropped {
		return claim.State == database.Released, nil
	}
	found, err := k.hasFiles(ctx, claim, nil)
	return !found && err == nil, err
}
