package claims

import (
	"cmp"
	"context"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
)

// namespaceClaim returns the directory that a namespace claims. The result is empty for a local
// directory, which no credentials reach, and for one that contains the warehouse.
func (k *Keeper) namespaceClaim(name entry.Levels, n *database.Namespace) claimList {
	dir := k.defaultDir(name, n)
	if files.IsLocal(dir) {
		return nil
	}
	return slices.DeleteFunc(k.addDir(nil, dir, database.ForLocation), k.containsWarehouse)
}

// HasNamespaceFolder reports whether a namespace with these properties claims a directory.
func (k *Keeper) HasNamespaceFolder(name entry.Levels, properties map[string]string) bool {
	return len(k.namespaceClaim(name, &database.Namespace{Properties: properties})) > 0
}

// LockNamespaceFolder authorizes a namespace's location and locks the claims. Call it before
// setting the namespace's properties, and before taking other locks.
func (k *Keeper) LockNamespaceFolder(ctx context.Context, tx *database.Tx, name entry.Levels, properties map[string]string) error {
	claim := k.namespaceClaim(name, &database.Namespace{Properties: properties})
	if len(claim) == 0 || !k.isolates(claim[0].Path) {
		return nil
	}
	if err := k.AwaitRecord(ctx); err != nil {
		return err
	}
	if properties["location"] != "" {
		if err := k.authorizeNamespaceDir(ctx, &tx.Reader, name, claim[0]); err != nil {
			return err
		}
	}
	return tx.LockClaims(ctx)
}

// authorizeNamespaceDir rejects a directory that contains tables of other namespaces that the
// principal may not write, or that lies in the directory of a namespace where it may not create
// tables.
func (k *Keeper) authorizeNamespaceDir(ctx context.Context, r *database.Reader, name entry.Levels, f database.Claim) error {
	around, err := r.ClaimsAround(ctx, f.Path)
	if err != nil {
		return err
	}
	// A namespace may always return to its default directory.
	around = append(around, asNamespaceClaims("", name, k.namespaceClaim(name, &database.Namespace{}))...)
	if slices.ContainsFunc(around, func(o database.Claim) bool {
		return isNamespaceClaim(o) && o.Path == f.Path && slices.Equal(o.Namespace, name)
	}) {
		return nil
	}
	for _, other := range around {
		if isNamespaceClaim(other) || !other.IsLive() || database.IsWithin(f.Path, other.Path) || slices.Equal(other.Namespace, name) {
			continue
		}
		if access, err := k.accessToClaim(ctx, other); access < writeAccess {
			return cmp.Or(err, overlapError(f, other))
		}
	}
	return k.authorizeInNamespaceDir(ctx, entry.Identifier{Namespace: name}, database.Table, f, around)
}

// asNamespaceClaims makes a namespace the owner of dirs, in place.
func asNamespaceClaims(id string, name entry.Levels, dirs claimList) claimList {
	for i := range dirs {
		f := &dirs[i]
		f.OwnerID, f.Kind, f.State, f.Namespace = id, database.NamespaceKind, database.Current, name
	}
	return dirs
}

// authorizeInNamespaceDir checks a directory that lies inside another namespace's directory. The
// principal needs permission to create the table or view in that namespace. If namespace
// directories are nested, the innermost one decides.
func (k *Keeper) authorizeInNamespaceDir(ctx context.Context, id entry.Identifier, kind database.Kind, f database.Claim, claims []database.Claim) error {
	var innermost []database.Claim
	for _, claim := range claims {
		switch {
		case !isNamespaceClaim(claim) || !claim.IsLive() || !database.IsWithin(f.Path, claim.Path):
		case len(innermost) == 0 || len(claim.Path) > len(innermost[0].Path):
			innermost = []database.Claim{claim}
		case claim.Path == innermost[0].Path:
			innermost = append(innermost, claim)
		}
	}
	if len(innermost) == 0 || slices.ContainsFunc(innermost, func(n database.Claim) bool { return slices.Equal(n.Namespace, id.Namespace) }) {
		return nil
	}
	for _, claim := range innermost {
		if allowed, err := k.allows(ctx, Right{actionCreate, kind, claim.Namespace, id.Name}); allowed || err != nil {
			return err
		}
	}
	return overlapError(f, innermost[0])
}

// StoreNamespace replaces a namespace's claim. The caller must have created or locked the
// namespace.
func (k *Keeper) StoreNamespace(ctx context.Context, tx *database.Tx, name entry.Levels, n *database.Namespace) error {
	if err := DeleteAll(ctx, tx, n.ID); err != nil {
		return err
	}
	for _, claim := range asNamespaceClaims(n.ID, name, k.namespaceClaim(name, n)) {
		audit.Folders(ctx, claim.Location)
		if err := tx.PutClaim(ctx, claim); err != nil {
			return err
		}
	}
	return nil
}

// DeleteAll deletes the claims of an owner.
func DeleteAll(ctx context.Context, tx *database.Tx, ownerID string) error {
	claims, err := tx.ClaimsOf(ctx, ownerID)
	if err != nil {
		return err
	}
	return tx.DeleteClaims(ctx, claims...)
}
