package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// Releases without claims accepted any write.data.path, because their credentials did not cover it. Nobody knows which principal
// has named such a folder. So a table gets it only if neither the database nor the storage shows another owner.
//
// Release 0.4 has trusted these folders, and a server without credentials trusts all new ones. So their claims get the same check.

// RefusedFolder is a folder that the metadata of a table or view names, and that its credentials do not cover.
type RefusedFolder struct {
	// Owner is the name of the table or view, such as "sales.orders".
	Owner string
	// Location is the folder as the metadata spells it.
	Location string
	// Reason is a text for an administrator. It can name other tables.
	Reason string
}

// CheckFolders gives tables and views the folders that they have named under an earlier release, such as write.data.path. It
// returns the folders that it refuses, because they may have the files of others. Unlike [Catalog.RecordFolders], it checks
// refused folders again, and fails if the storage fails.
func (c *Catalog) CheckFolders(ctx context.Context) ([]RefusedFolder, error) {
	if err := c.RecordFolders(ctx); err != nil {
		return nil, err
	}
	err := c.recordEntries(ctx, database.Changed)
	if err != nil && !fault.Is(err, fault.Denied) {
		return nil, err
	}
	refused, failed := c.checkClaims(ctx, func(claim database.Claim) bool { return claim.State != database.Released })
	return refused, cmp.Or(failed, err)
}

// checkClaims accepts or refuses the selected claims. If the storage refuses access to a folder, checkClaims continues with the
// others, and returns that error at the end.
func (c *Catalog) checkClaims(ctx context.Context, selects func(database.Claim) bool) (refused []RefusedFolder, denied error) {
	queue, err := c.prepareChecks(ctx, selects)
	if err != nil {
		return nil, err
	}
	// A table without files can get a shared folder only after another table has got it. So it has a second turn at the end.
	for i, count := 0, len(queue); i < len(queue); i++ {
		claim := queue[i]
		if i%upkeepBatch == upkeepBatch-1 { // a node that checks many folders would otherwise seem to hang at its start
			c.config.Logger.InfoContext(ctx, "checking the folders of existing tables and views", slog.Int("done", i), slog.Int("total", len(queue)))
		}
		reason, err := c.checkClaim(ctx, claim)
		switch {
		case fault.Is(err, fault.Denied):
			denied = err
		case err != nil:
			return refused, err
		case reason == noOwnFiles && i < count:
			queue = append(queue, claim)
		case reason != "" && !files.IsLocal(claim.Path):
			refused = append(refused, RefusedFolder{ownerName(claim), claim.Location, reason})
			if claim.State != database.Refused && c.config.Credentials != nil {
				c.config.Logger.WarnContext(ctx, "a folder from an earlier release was not claimed; credentials will not cover it",
					slog.String("table", ownerName(claim)), slog.String("folder", claim.Location), slog.String("reason", reason))
			}
		}
	}
	return refused, denied
}

// prepareChecks returns the selected claims in the order of their checks. It first withdraws the claims of live tables that nobody
// has checked, so that they have no effect even if the storage fails during the check.
func (c *Catalog) prepareChecks(ctx context.Context, selects func(database.Claim) bool) ([]database.Claim, error) {
	claims, err := c.db.Read().ClaimsWithoutCheck(ctx)
	if err != nil {
		return nil, err
	}
	oldest, err := c.db.Read().OldestClaimID(ctx)
	if err != nil {
		return nil, err
	}
	var live, others []database.Claim
	for _, claim := range claims {
		if !selects(claim) || isEffective(claim) && files.IsLocal(claim.Path) { // no credentials reach a local folder
			continue
		}
		if claim.OwnerID < oldest && claim.Principal == "" { // the table is older than all claims; a staged one has a random ID
			claim.Check = database.CheckSkipped
		}
		if claim.IsLive() && !wasProbablyChecked(claim) {
			if err := c.withdrawClaim(ctx, claim); err != nil {
				return nil, err
			}
			claim.State = database.Unchecked
		}
		if claim.State == database.Dropped || claim.State == database.Staged {
			others = append(others, claim) // a refusal deletes such a claim, and the checks of live tables must still see it
		} else {
			live = append(live, claim)
		}
	}
	return append(live, others...), nil
}

// wasProbablyChecked reports whether release 0.4 has written a claim for a table of its own time. Such a claim is refused only
// if the folder has another owner. Its table may have very many files there, or none yet.
func wasProbablyChecked(claim database.Claim) bool { return claim.Check == database.CheckUnknown }

func (c *Catalog) withdrawClaim(ctx context.Context, claim database.Claim) error {
	return c.changeClaim(ctx, claim, func(tx *database.Tx, stored database.Claim) error {
		if !stored.IsLive() {
			return nil
		}
		stored.State = database.Unchecked
		return tx.PutClaim(ctx, stored)
	})
}

// changeClaim locks a claim, and calls change with its stored version. It does nothing if a request or another node has deleted
// or accepted the claim.
func (c *Catalog) changeClaim(ctx context.Context, claim database.Claim, change func(tx *database.Tx, stored database.Claim) error) error {
	return c.db.Write(ctx, func(tx *database.Tx) error {
		if err := tx.LockClaims(ctx); err != nil {
			return err
		}
		if _, err := tx.LockEntry(ctx, claim.OwnerID); err != nil {
			return err
		}
		stored, err := tx.ClaimsWithID(ctx, claim.ID)
		if err != nil || len(stored) == 0 || keepsOthersOut(stored[0]) && !needsCheck(stored[0]) {
			return err
		}
		return change(tx, stored[0])
	})
}

const (
	noOwnFiles    = "it has files, and none of them belongs to the table"
	notSearchable = "it has too many files, or cannot be searched for other tables"
)

// checkClaim accepts a claim, or refuses it and returns the reason.
func (c *Catalog) checkClaim(ctx context.Context, claim database.Claim) (reason string, err error) {
	e, err := c.db.Read().EntryByID(ctx, claim.OwnerID)
	if err != nil {
		return "", err
	}
	if e == nil && !isEffective(claim) { // an earlier release has dropped it
		return "", c.db.Write(ctx, func(tx *database.Tx) error { return tx.DeleteClaims(ctx, claim) })
	}
	state, found, err := c.findObjection(ctx, e, claim)
	if err != nil {
		return "", err
	}
	err = c.changeClaim(ctx, claim, func(tx *database.Tx, stored database.Claim) (err error) {
		if isEffective(claim) && !isEffective(stored) { // another node has withdrawn or refused it
			return nil
		}
		if reason = found; reason == "" && !isEffective(stored) { // the claim has kept nobody out so far
			if reason, _, err = c.findOverlap(ctx, &tx.Reader, stored); err != nil {
				return err
			}
			stored.State = state
		}
		switch {
		case reason == "":
			stored.Check = database.CheckPassed
		case e == nil:
			return tx.DeleteClaims(ctx, stored)
		default:
			stored.State = database.Refused
		}
		return tx.PutClaim(ctx, stored)
	})
	return reason, err
}

// findObjection returns the reason why the database or the storage forbids a folder. Without one, it returns the state that a
// claim without effect gets. e is nil for a staged or dropped owner.
func (c *Catalog) findObjection(ctx context.Context, e *database.Entry, claim database.Claim) (state database.ClaimState, reason string, err error) {
	reason, around, err := c.findOverlap(ctx, c.db.Read(), claim)
	if reason != "" || err != nil {
		return "", reason, err
	}
	if isEffective(claim) {
		reason, err = c.findUnknownTable(ctx, claim, around)
	} else {
		state, reason, err = c.checkContent(ctx, e, claim, around)
	}
	if fault.Is(err, fault.Unavailable) || fault.Is(err, fault.Denied) || ctx.Err() != nil {
		return "", "", errors.Join(err, ctx.Err())
	}
	if err != nil {
		reason = fmt.Sprint("the files of the table cannot be read: ", err)
	}
	return state, reason, nil
}

// findOverlap returns the reason why the claims of others forbid a folder. Without one, it returns the overlapping claims of the
// tables and views in the same namespace.
func (c *Catalog) findOverlap(ctx context.Context, r *database.Reader, claim database.Claim) (reason string, around folderList, err error) {
	if c.containsWarehouse(claim) {
		return "it contains the warehouse", nil, nil
	}
	if around, err = r.ClaimsAround(ctx, claim.Path); err != nil {
		return "", nil, err
	}
	around = slices.DeleteFunc(around, func(o database.Claim) bool {
		return o.ID == claim.ID || c.containsWarehouse(o) || isOfNamespace(o) && !database.IsWithin(o.Path, claim.Path)
	})
	for _, other := range around {
		isShared := slices.Equal(other.Namespace, claim.Namespace) && (other.Purpose != database.ForLocation || wasProbablyChecked(claim))
		if other.OwnerID != claim.OwnerID && !isShared {
			return fmt.Sprintf("it overlaps with %s of the %s %s", other.Location, other.Kind, cmp.Or(ownerName(other), "that was dropped")), nil, nil
		}
	}
	return "", around, nil
}
