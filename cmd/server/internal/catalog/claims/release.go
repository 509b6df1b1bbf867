package claims

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/outside"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// releaseAttempts limits how often ReleaseClaim rechecks a table that receives commits during the
// check.
const releaseAttempts = 20

var errChangedDuringCheck = errors.New("the table changed during every check; pause its writers and try again")

// ReleaseClaim ends the claim identified by an ID or directory, unless its table still uses the
// directory. It checks no permissions.
func (k *Keeper) ReleaseClaim(ctx context.Context, idOrDir string) (claim database.Claim, err error) {
	if claim, err = k.findReleasable(ctx, k.db.Read(), idOrDir); err != nil {
		return claim, err
	}
	finder := outside.NewHistoryFinder()
	for range releaseAttempts {
		if err = k.releaseIfUnused(ctx, finder, claim); !errors.Is(err, errChangedDuringCheck) {
			break
		}
	}
	return claim, err
}

func (k *Keeper) releaseIfUnused(ctx context.Context, finder outside.HistoryFinder, claim database.Claim) error {
	checked, err := k.db.Read().EntryByID(ctx, claim.OwnerID)
	if err != nil {
		return err
	}
	if checked != nil && checked.Kind == database.Table {
		if err := k.checkUnused(ctx, finder, checked, claim); err != nil {
			return err
		}
	}
	return k.db.Write(ctx, func(tx *database.Tx) error {
		if err := tx.LockClaims(ctx); err != nil {
			return err
		}
		current, err := tx.LockEntry(ctx, claim.OwnerID)
		if err != nil {
			return err
		}
		// A job that started before the move may have added files in the directory.
		if !entry.IsSameVersion(checked, current) {
			return errChangedDuringCheck
		}
		// The table may have moved back to the directory.
		if _, err := k.findReleasable(ctx, &tx.Reader, claim.ID); err != nil {
			return err
		}
		// Otherwise knownDirs would restore the claim.
		if err := tx.RemoveEarlierLocation(ctx, claim.OwnerID, claim.Path); err != nil {
			return err
		}
		if err := tx.DeleteClaims(ctx, claim); err != nil || !isEffective(claim) || claim.Kind != database.Table || files.IsLocal(claim.Path) {
			return err
		}
		if claim.IsLive() {
			claim.ReviewAt = k.nextReview()
		}
		if claim.ReviewAt == 0 { // already reviewed, so all credentials have expired
			return nil
		}
		claim.ID, claim.OwnerID, claim.State = "", uuid.NewString(), database.Released
		return tx.PutClaim(ctx, claim)
	})
}

func (k *Keeper) findReleasable(ctx context.Context, r *database.Reader, idOrDir string) (database.Claim, error) {
	var claims []database.Claim
	dir, err := k.files.Resolve(idOrDir)
	if err != nil {
		claims, err = r.ClaimsWithID(ctx, idOrDir)
	} else {
		claims, err = r.ClaimsAbove(ctx, dir)
		claims = slices.DeleteFunc(claims, func(claim database.Claim) bool { return claim.Path != dir })
		if held := claimList(claims).held(); slices.ContainsFunc(held, func(o database.Claim) bool { return o.State != database.Current }) {
			claims = held // an earlier call's reservation isn't a second candidate
		}
	}
	if err != nil {
		return database.Claim{}, err
	}
	if len(claims) == 0 {
		return database.Claim{}, fmt.Errorf("no claim matches the ID or directory %q", idOrDir)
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
	return found, fmt.Errorf("several claims match this directory; specify one of %s", strings.Join(candidates, ", "))
}

// checkUnused returns an error if any of the table's snapshots may reference a file that only this
// claim covers.
func (k *Keeper) checkUnused(ctx context.Context, finder outside.HistoryFinder, e *database.Entry, claim database.Claim) error {
	stored, err := entry.Read(ctx, k.files, database.Table, e.MetadataLocation)
	if err != nil {
		return fmt.Errorf("read table %s: %w", ownerName(claim), err)
	}
	claims, err := k.db.Read().ClaimsOf(ctx, e.ID)
	if err != nil {
		return err
	}
	remaining := claimList(slices.DeleteFunc(claims, func(other database.Claim) bool { return other.ID == claim.ID })).held()
	file, err := k.findFileIn(ctx, finder, stored.Table, claim, remaining)
	if err != nil {
		return fmt.Errorf("check whether table %s still uses %s: %w", ownerName(claim), claim.Location, err)
	}
	if file != "" {
		return fmt.Errorf("the table %s still uses %s: rewrite its files and expire the older snapshots, or drop it first", ownerName(claim), file)
	}
	return nil
}

// findFileIn returns a file from any snapshot that is in claim's directory and not in others, or ""
// if there is none.
func (k *Keeper) findFileIn(ctx context.Context, finder outside.HistoryFinder, t *tables.Table, claim database.Claim, others claimList) (string, error) {
	place := func(location string) outside.Place {
		switch resolved, err := k.files.Resolve(location); {
		case err != nil:
			return outside.OtherStore
		case database.IsWithin(resolved, claim.Path) && !others.contains(resolved):
			return outside.Uncovered
		}
		return outside.Covered
	}
	return finder.Find(ctx, t, outside.Scope{Name: strings.Join(others.paths(), "\x00"), Place: place, Open: k.files.IO})
}

func ownerName(claim database.Claim) string {
	if claim.Name == "" {
		return entry.ObjectName(claim.Namespace)
	}
	return entry.ObjectName(claim.Namespace, claim.Name)
}
