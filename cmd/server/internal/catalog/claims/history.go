package claims

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
)

// Moving or dropping a table leaves files behind, so its claims outlive their use. This file ends
// such claims, and bounds how many of them a request has to read.

const (
	// reviewDelay is how long after staging or dropping a table its claims are removed if their
	// directories are empty. It exceeds the lifetime of any credentials.
	reviewDelay = 24 * time.Hour
	// longestLifetime is assumed for Credentials that do not report their lifetime.
	longestLifetime = 12 * time.Hour
	// expiryMargin allows for the object store's clock skew, and for a load that races with a drop.
	expiryMargin = time.Minute

	// maxEarlier is the number of earlier directories that a request reads for a table or view.
	// Credentials must cover all of a table's directories, so maxEarlierWithCredentials is more
	// than an S3 policy can hold.
	maxEarlier, maxEarlierWithCredentials = 8, 64
	// maxPurged is the number of claims that a namespace's purged tables can have on one directory
	// before they are merged.
	maxPurged = 8
	// mergedPrincipal is the Principal of a claim that stands for several purged tables. A * in the
	// name can't serve as the marker, since it is valid in a table name.
	mergedPrincipal = "*"
)

func (k *Keeper) nextReview() int64 { return k.config.Now().Add(reviewDelay).UnixMilli() }

// vends reports whether clients can get credentials for a location.
func (k *Keeper) vends(location string) bool {
	return k.config.Credentials != nil && !files.IsLocal(location)
}

// reservedUntil returns when the last credentials for a dropped or released claim expire, and
// whether that is still in the future. Until then, those credentials could reach the files of the
// next table in the directory.
func (k *Keeper) reservedUntil(claim database.Claim) (until time.Time, isReserved bool) {
	lifetime := longestLifetime
	if issuer := k.config.Credentials; issuer != nil && issuer.Lifetime != nil {
		lifetime = issuer.Lifetime()
	}
	until = time.UnixMilli(claim.ReviewAt).Add(lifetime + expiryMargin - reviewDelay)
	return until, claim.Kind == database.Table && k.config.Now().Before(until)
}

// EndReplaced ends the claims that p replaces. A reserved directory stays reserved unless p's own
// claims protect all of it. A staged table's claims don't count for that, because its principal can
// carry them into another namespace.
func (k *Keeper) EndReplaced(ctx context.Context, tx *database.Tx, p *Plan) error {
	for _, claim := range p.replaced {
		var err error
		isProtected := (p.current.contains(claim.Path) || p.held.contains(claim.Path)) && (!p.isStaged() || claim.State == database.Staged)
		if _, isReserved := k.reservedUntil(claim); isReserved && !isProtected {
			// With a new owner ID, a registration can't get the claim back.
			claim.State, claim.OwnerID = database.Released, uuid.NewString()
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

// shortenHistory trims the oldest earlier directories from the claims that requests read for e. A
// view's are deleted, since they hold only outdated definitions. A table's may hold live data, so
// they are archived and continue to keep others out.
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
		// Otherwise knownDirs would restore the claim.
		if err := tx.RemoveEarlierLocation(ctx, e.ID, claim.Path); err != nil {
			return err
		}
		above, err := tx.ClaimsAbove(ctx, claim.Path)
		if err != nil {
			return err
		}
		// If the table used this directory twice, it already has an archived claim.
		isArchived := slices.ContainsFunc(above, func(o database.Claim) bool {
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

// KeepDropped marks an entry's claims as dropped. Call it before deleting the entry.
func (k *Keeper) KeepDropped(ctx context.Context, tx *database.Tx, id entry.Identifier, e *database.Entry, purges bool) error {
	known, err := k.knownDirs(ctx, &tx.Reader, e, nil)
	if err != nil {
		return err
	}
	if err := distrustOldClaims(ctx, &tx.Reader, known); err != nil {
		return err
	}
	// AwaitCheck waited for unchecked directories, but a node that doesn't vend credentials may
	// have added one since.
	held := slices.DeleteFunc(known.held(), func(f database.Claim) bool { return k.isUnproven(f) && isDistrusted(f) })
	above, err := tx.ClaimsAbove(ctx, held.paths()...)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(above, func(o database.Claim) bool {
		return o.State != database.Dropped || !slices.Equal(o.Namespace, id.Namespace) || o.Kind != e.Kind || held.index(o.Location) < 0
	})
	// Replace the claims of earlier tables with this name; otherwise a job that recreates a table
	// daily would add a claim every day. The exception is an earlier table that was dropped without
	// a purge: this purge leaves its files, so it keeps its claim.
	repeated := slices.DeleteFunc(slices.Clone(others), func(o database.Claim) bool { return !hasName(o, id.Name) || purges && o.UUID != "" })
	owner := database.Claim{
		OwnerID: e.ID, Kind: e.Kind, State: database.Dropped, Namespace: id.Namespace, Name: id.Name, UUID: e.UUID, ReviewAt: k.nextReview(),
	}
	if purges { // a purged table's claims serve only to keep credentials away from leftover files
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

// hasName reports whether claim is an unmerged claim of a table or view with the given name.
func hasName(claim database.Claim, name string) bool {
	return claim.Name == name && claim.Principal != mergedPrincipal
}

// mergeOldestClaims makes room for one more purged table's claim on a directory. A shared directory
// isn't empty after a purge, so these claims would otherwise pile up forever. The merged claim has
// a name pattern such as "tmp_*", which only Rules.AllowsAll can decide on.
func (k *Keeper) mergeOldestClaims(ctx context.Context, tx *database.Tx, purged []database.Claim) error {
	if rules := k.rules.Load(); len(purged) < maxPurged || rules != nil && rules.AllowsAll == nil {
		return nil
	}
	oldest := purged[:len(purged)-maxPurged+2]
	merged := oldest[0]
	// Use a new row, since a concurrent request may replace an old one.
	merged.ID, merged.OwnerID, merged.Principal = "", uuid.NewString(), mergedPrincipal
	for _, claim := range oldest[1:] {
		merged.Name, merged.ReviewAt = commonPattern(merged.Name, claim.Name), max(merged.ReviewAt, claim.ReviewAt)
	}
	if err := tx.DeleteClaims(ctx, oldest...); err != nil {
		return err
	}
	return tx.PutClaim(ctx, merged)
}

// commonPattern returns the common prefix and suffix of a and b, joined by a *.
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
