package claims

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
)

// A move or a drop leaves files behind, so a claim outlives its use. The functions in this file end such claims, and limit the
// number that one request must read.

const (
	// reviewDelay is the time after which the claims of a staged or dropped table end if their folders are empty. It is longer
	// than the lifetime of all credentials.
	reviewDelay = 24 * time.Hour
	// longestLifetime is assumed for Credentials that do not report their lifetime.
	longestLifetime = 12 * time.Hour
	// expiryMargin covers the clock of the object store, and a load that runs at the same time as a drop.
	expiryMargin = time.Minute

	// maxEarlier is the number of earlier folders that a request for a table or view reads. Credentials need all folders of a
	// table, so maxEarlierWithCredentials is more than a policy of S3 can describe.
	maxEarlier, maxEarlierWithCredentials = 8, 64
	// maxPurged is the number of claims that the purged tables of a namespace have on one folder.
	maxPurged = 8
	// mergedPrincipal is the Principal of a claim that stands for several purged tables. A star in the name does not show that,
	// because a table can have any name.
	mergedPrincipal = "*"
)

func (k *Keeper) nextReview() int64 { return k.config.Now().Add(reviewDelay).UnixMilli() }

// vends reports whether clients can get credentials for a location.
func (k *Keeper) vends(location string) bool {
	return k.config.Credentials != nil && !files.IsLocal(location)
}

// reservedUntil returns the time at which the last credentials for a dropped or released claim expire, and whether that time is
// in the future. Until then, these credentials would reach the files of the next table in the folder.
func (k *Keeper) reservedUntil(claim database.Claim) (until time.Time, isReserved bool) {
	lifetime := longestLifetime
	if issuer := k.config.Credentials; issuer != nil && issuer.Lifetime != nil {
		lifetime = issuer.Lifetime()
	}
	until = time.UnixMilli(claim.ReviewAt).Add(lifetime + expiryMargin - reviewDelay)
	return until, claim.Kind == database.Table && k.config.Now().Before(until)
}

// EndReplaced ends the claims that a plan replaces. A reserved folder stays reserved, unless the plan's own claims protect all of it.
// Those of a staged table do not, because its principal can take them into another namespace.
func (k *Keeper) EndReplaced(ctx context.Context, tx *database.Tx, p *Plan) error {
	for _, claim := range p.replaced {
		var err error
		isProtected := (p.current.contains(claim.Path) || p.held.contains(claim.Path)) && (!p.isStaged() || claim.State == database.Staged)
		if _, isReserved := k.reservedUntil(claim); isReserved && !isProtected {
			claim.State, claim.OwnerID = database.Released, uuid.NewString() // a registration must not get it back
			err = tx.PutClaim(ctx, claim)
		} else {
			err = tx.DeleteClaims(ctx, claim)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// shortenHistory removes the oldest earlier folders from the claims that the requests for an entry read. Those of a view end,
// because they have only outdated definitions. Those of a table can have live data, so they are archived and still keep others out.
func (k *Keeper) shortenHistory(ctx context.Context, tx *database.Tx, e *database.Entry) error {
	stored, err := tx.ClaimsOf(ctx, e.ID)
	if err != nil {
		return err
	}
	earlier, limit := claimList(stored).inState(database.Earlier), maxEarlier
	if slices.ContainsFunc(earlier, func(f database.Claim) bool { return f.Kind == database.Table && k.vends(f.Path) }) {
		limit = maxEarlierWithCredentials
	}
	for _, claim := range earlier[:max(len(earlier)-limit, 0)] {
		if err := tx.RemoveEarlierLocation(ctx, e.ID, claim.Path); err != nil { // knownFolders would restore the claim
			return err
		}
		above, err := tx.ClaimsAbove(ctx, claim.Path)
		if err != nil {
			return err
		}
		isArchived := slices.ContainsFunc(above, func(o database.Claim) bool { // the table has been in this folder twice
			return o.OwnerID == e.ID && o.Location == claim.Location && o.ID != claim.ID
		})
		if claim.Kind == database.View || isArchived {
			err = tx.DeleteClaims(ctx, claim)
		} else {
			err = tx.ArchiveClaim(ctx, claim)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// KeepDropped marks the claims of an entry as dropped. Call it before the entry is deleted.
func (k *Keeper) KeepDropped(ctx context.Context, tx *database.Tx, id entry.Identifier, e *database.Entry, purges bool) error {
	known, err := k.knownDirs(ctx, &tx.Reader, e, nil)
	if err != nil {
		return err
	}
	if err := distrustOldClaims(ctx, &tx.Reader, known); err != nil {
		return err
	}
	// AwaitCheck has waited for such folders, but a node without credentials may have added one since.
	held := slices.DeleteFunc(known.held(), func(f database.Claim) bool { return k.isUnproven(f) && isDistrusted(f) })
	above, err := tx.ClaimsAbove(ctx, held.paths()...)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(above, func(o database.Claim) bool {
		return o.State != database.Dropped || !slices.Equal(o.Namespace, id.Namespace) || o.Kind != e.Kind || held.index(o.Location) < 0
	})
	// A job that creates and drops the same table each day would add a claim each day. But a purge leaves the files of an earlier
	// table that was dropped without a purge, so that table keeps its claim.
	repeated := slices.DeleteFunc(slices.Clone(others), func(o database.Claim) bool { return !hasName(o, id.Name) || purges && o.UUID != "" })
	owner := database.Claim{
		OwnerID: e.ID, Kind: e.Kind, State: database.Dropped, Namespace: id.Namespace, Name: id.Name, UUID: e.UUID, ReviewAt: k.nextReview(),
	}
	if purges { // only credentials must be kept away from the remains of a purged table
		owner.UUID, held = "", slices.DeleteFunc(held, func(f database.Claim) bool { return !k.vends(f.Path) })
	}
	if err := tx.DeleteClaims(ctx, slices.Concat(repeated, claimList(claimsExcept(known, held)).stored())...); err != nil {
		return err
	}
	for _, f := range held {
		purged := slices.DeleteFunc(slices.Clone(others), func(o database.Claim) bool { return o.Location != f.Location || o.UUID != "" || hasName(o, id.Name) })
		if err := k.mergeOldestClaims(ctx, tx, purged); err != nil {
			return err
		}
	}
	if err := tx.TransferArchivedClaims(ctx, e.ID, owner); err != nil {
		return err
	}
	return k.putClaims(ctx, tx, owner, held.stored(), held, nil)
}

// hasName reports whether a claim belongs to a single table or view with a name.
func hasName(claim database.Claim, name string) bool {
	return claim.Name == name && claim.Principal != mergedPrincipal
}

// mergeOldestClaims makes room for one more claim of a purged table on a folder. A purge leaves the files in a shared folder, so
// these claims would never end. The merged claim has a name such as "tmp_*", and only Rules.AllowsAll can decide for it.
func (k *Keeper) mergeOldestClaims(ctx context.Context, tx *database.Tx, purged []database.Claim) error {
	if rules := k.rules.Load(); len(purged) < maxPurged || rules != nil && rules.AllowsAll == nil {
		return nil
	}
	oldest := purged[:len(purged)-maxPurged+2]
	merged := oldest[0]
	merged.ID, merged.OwnerID, merged.Principal = "", uuid.NewString(), mergedPrincipal // a concurrent request may replace an old row
	for _, claim := range oldest[1:] {
		merged.Name, merged.ReviewAt = commonPattern(merged.Name, claim.Name), max(merged.ReviewAt, claim.ReviewAt)
	}
	if err := tx.DeleteClaims(ctx, oldest...); err != nil {
		return err
	}
	return tx.PutClaim(ctx, merged)
}

// commonPattern returns the common beginning and the common end of two names, with a star between them.
func commonPattern(a, b string) string {
	start, end := 0, 0
	for start < min(len(a), len(b)) && a[start] == b[start] {
		start++
	}
	for start+end < min(len(a), len(b)) && a[len(a)-1-end] == b[len(b)-1-end] {
		end++
	}
	return strings.TrimRight(strings.ToValidUTF8(a[:start], ""), "*") + "*" + strings.TrimLeft(strings.ToValidUTF8(a[len(a)-end:], ""), "*")
}
