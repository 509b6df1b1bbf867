package catalog

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
)

// ReleaseClaim ends a claim of a staged or dropped table, or on an earlier folder, and returns it. The argument is the ID of the
// claim, or a folder with only one such claim. ReleaseClaim deletes no file and checks no right: it is for administrators.
func (c *Catalog) ReleaseClaim(ctx context.Context, idOrFolder string) (claim database.Claim, err error) {
	err = c.db.Write(ctx, func(tx *database.Tx) error {
		if err := tx.LockClaims(ctx); err != nil {
			return err
		}
		if claim, err = c.findReleasable(ctx, &tx.Reader, idOrFolder); err != nil {
			return err
		}
		if err := tx.RemoveEarlierLocation(ctx, claim.OwnerID, claim.Path); err != nil { // heldFolders would restore the claim
			return err
		}
		return tx.DeleteClaims(ctx, claim)
	})
	return claim, err
}

func (c *Catalog) findReleasable(ctx context.Context, r *database.Reader, idOrFolder string) (database.Claim, error) {
	var claims []database.Claim
	folder, err := c.files.Resolve(idOrFolder)
	if err != nil {
		claims, err = r.ClaimsWithID(ctx, idOrFolder)
	} else {
		claims, err = r.ClaimsAbove(ctx, folder)
		claims = slices.DeleteFunc(claims, func(claim database.Claim) bool { return claim.Path != folder })
	}
	if err != nil {
		return database.Claim{}, err
	}
	if len(claims) == 0 {
		return database.Claim{}, fmt.Errorf("no claim has the ID or the folder %q", idOrFolder)
	}
	var candidates []string
	var found database.Claim
	for _, claim := range claims {
		if claim.State != database.Current {
			found, candidates = claim, append(candidates, fmt.Sprintf("%s (%s %s)", claim.ID, claim.State, ownerName(claim)))
		}
	}
	switch len(candidates) {
	case 0:
		return found, fmt.Errorf("the %s %s still uses %s: move or drop it first", claims[0].Kind, ownerName(claims[0]), claims[0].Location)
	case 1:
		return found, nil
	}
	return found, fmt.Errorf("several claims have this folder; name one of %s", strings.Join(candidates, ", "))
}

func ownerName(claim database.Claim) string {
	if claim.Name == "" {
		return objectName(claim.Namespace)
	}
	return objectName(claim.Namespace, claim.Name)
}
