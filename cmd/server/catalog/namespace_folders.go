package catalog

import (
	"context"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
)

// namespaceClaim returns the folder that a namespace claims. It is empty for a local folder, which needs no protection from
// credentials, and for one that all namespaces share.
func (c *Catalog) namespaceClaim(name levels, n *database.Namespace) folderList {
	folder := c.defaultFolder(name, n)
	if files.IsLocal(folder) {
		return nil
	}
	return slices.DeleteFunc(c.addFolder(nil, folder, database.ForLocation), c.containsWarehouse)
}

// lockNamespaceFolder refuses a location in the folder of a foreign namespace, and locks the claims. Call it before a
// namespace gets new properties, and before other locks.
func (c *Catalog) lockNamespaceFolder(ctx context.Context, tx *database.Tx, name levels, properties map[string]string) error {
	claim := c.namespaceClaim(name, &database.Namespace{Properties: properties})
	if len(claim) == 0 || !c.isolates(claim[0].Path) {
		return nil
	}
	if properties["location"] != "" {
		above, err := tx.ClaimsAbove(ctx, claim[0].Path)
		if err != nil {
			return err
		}
		byDefault := asNamespaceClaims("", name, c.namespaceClaim(name, &database.Namespace{})) // it may always return there
		above = append(above, byDefault...)
		if err := c.authorizeInNamespaceFolder(ctx, identifier{namespace: name}, database.Table, claim[0], above); err != nil {
			return err
		}
	}
	return tx.LockClaims(ctx)
}

// asNamespaceClaims makes a namespace the owner of folders.
func asNamespaceClaims(id string, name levels, folders folderList) folderList {
	for i := range folders {
		f := &folders[i]
		f.OwnerID, f.Kind, f.State, f.Namespace = id, database.NamespaceKind, database.Current, name
	}
	return folders
}

// authorizeInNamespaceFolder returns an error if a folder is in that of another namespace, in which the principal may not
// create the table or view. The innermost namespaces among the claims decide.
func (c *Catalog) authorizeInNamespaceFolder(ctx context.Context, id identifier, kind database.Kind, f database.Claim, claims []database.Claim) error {
	var innermost []database.Claim
	for _, claim := range claims {
		switch {
		case !isOfNamespace(claim) || !claim.IsLive() || !database.IsWithin(f.Path, claim.Path):
		case len(innermost) == 0 || len(claim.Path) > len(innermost[0].Path):
			innermost = []database.Claim{claim}
		case claim.Path == innermost[0].Path:
			innermost = append(innermost, claim)
		}
	}
	if len(innermost) == 0 || slices.ContainsFunc(innermost, func(n database.Claim) bool { return slices.Equal(n.Namespace, id.namespace) }) {
		return nil
	}
	for _, claim := range innermost {
		if allowed, err := c.allows(ctx, Access{ActionCreate, string(kind), claim.Namespace, id.name}); allowed || err != nil {
			return err
		}
	}
	return overlapError(f, innermost[0])
}

// storeNamespaceClaim replaces the claim of a namespace. The caller must have created or locked the namespace.
func (c *Catalog) storeNamespaceClaim(ctx context.Context, tx *database.Tx, name levels, n *database.Namespace) error {
	if err := deleteClaimsOf(ctx, tx, n.ID); err != nil {
		return err
	}
	for _, claim := range asNamespaceClaims(n.ID, name, c.namespaceClaim(name, n)) {
		if err := tx.PutClaim(ctx, claim); err != nil {
			return err
		}
	}
	return nil
}

func deleteClaimsOf(ctx context.Context, tx *database.Tx, ownerID string) error {
	claims, err := tx.ClaimsOf(ctx, ownerID)
	if err != nil {
		return err
	}
	return tx.DeleteClaims(ctx, claims...)
}
