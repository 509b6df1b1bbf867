package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/outside"
)

// releaseAttempts limits how often ReleaseClaim checks a table that gets commits during the check.
const releaseAttempts = 20

var errChangedDuringCheck = errors.New("the table has changed during each check: pause its writers, and try again")

// ReleaseClaim ends a claim of a staged or dropped table, or on an earlier folder, and returns it. The argument is the ID of the
// claim, or a folder with only one such claim. ReleaseClaim deletes no file and checks no right: it is for administrators.
func (c *Catalog) ReleaseClaim(ctx context.Context, idOrFolder string) (claim database.Claim, err error) {
	if claim, err = c.findReleasable(ctx, c.db.Read(), idOrFolder); err != nil {
		return claim, err
	}
	finder := outside.NewHistoryFinder()
	for range releaseAttempts {
		if err = c.releaseIfUnused(ctx, finder, claim); !errors.Is(err, errChangedDuringCheck) {
			break
		}
	}
	return claim, err
}

func (c *Catalog) releaseIfUnused(ctx context.Context, finder outside.HistoryFinder, claim database.Claim) error {
	checked, err := c.db.Read().EntryByID(ctx, claim.OwnerID)
	if err != nil {
		return err
	}
	if checked != nil && checked.Kind == database.Table {
		if err := c.checkUnused(ctx, finder, checked, claim); err != nil {
			return err
		}
	}
	return c.db.Write(ctx, func(tx *database.Tx) error {
		if err := tx.LockClaims(ctx); err != nil {
			return err
		}
		current, err := tx.LockEntry(ctx, claim.OwnerID)
		if err != nil {
			return err
		}
		if !isSameVersion(checked, current) { // a job that began before the move may have added files in the folder
			return errChangedDuringCheck
		}
		if _, err := c.findReleasable(ctx, &tx.Reader, claim.ID); err != nil { // the table may have returned to the folder
			return err
		}
		if err := tx.RemoveEarlierLocation(ctx, claim.OwnerID, claim.Path); err != nil { // heldFolders would restore the claim
			return err
		}
		return tx.DeleteClaims(ctx, claim)
	})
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

// checkUnused returns an error if a snapshot of the table may have a file that only this claim covers.
func (c *Catalog) checkUnused(ctx context.Context, finder outside.HistoryFinder, e *database.Entry, claim database.Claim) error {
	t, err := c.readTable(ctx, e.MetadataLocation)
	if err != nil {
		return fmt.Errorf("read the table %s: %w", ownerName(claim), err)
	}
	claims, err := c.db.Read().ClaimsOf(ctx, e.ID)
	if err != nil {
		return err
	}
	remaining := folderList(slices.DeleteFunc(claims, func(other database.Claim) bool { return other.ID == claim.ID }))
	place := func(location string) outside.Place {
		switch resolved, err := c.files.Resolve(location); {
		case err != nil:
			return outside.OtherStore
		case database.IsWithin(resolved, claim.Path) && !remaining.contains(resolved):
			return outside.Uncovered
		}
		return outside.Covered
	}
	file, err := finder.Find(ctx, t, outside.Scope{Name: strings.Join(remaining.paths(), "\x00"), Place: place, Open: c.files.IO})
	if err != nil {
		return fmt.Errorf("check whether the table %s still uses %s: %w", ownerName(claim), claim.Location, err)
	}
	if file != "" {
		return fmt.Errorf("the table %s still uses %s: rewrite its files and expire the older snapshots, or drop it first", ownerName(claim), file)
	}
	return nil
}

func ownerName(claim database.Claim) string {
	if claim.Name == "" {
		return objectName(claim.Namespace)
	}
	return objectName(claim.Namespace, claim.Name)
}
