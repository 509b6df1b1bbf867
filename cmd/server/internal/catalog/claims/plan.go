package claims

import (
	"context"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// A request claims directories in two steps. It first compares them with existing claims, which may
// involve the object store. Its transaction then takes the claims lock, and restarts if a claim
// that could change the result has appeared in the meantime.

// Request asks to claim the directories that a metadata file names.
type Request struct {
	ID   entry.Identifier
	File entry.File
	// Namespace is the namespace of the table or view. It is nil for a commit to an existing one.
	Namespace *database.Namespace
	// Base is the existing entry, or nil. BaseFile is its metadata file, or nil if the request
	// hasn't read it.
	Base     *database.Entry
	BaseFile *entry.File
	// IsRandom is true if the catalog generated the location.
	IsRandom bool
}

func (r Request) isStaged() bool { return r.File.MetadataLocation == "" }

// Plan holds the directories that a table or view is authorized to claim.
type Plan struct {
	Request
	// current holds the directories in the metadata file, and held those that the table or view may
	// use without further checks.
	current, held claimList
	// unchecked holds directories from an earlier release that still await their check.
	unchecked claimList
	// replaced holds the claims of staged and dropped tables that this plan ends.
	replaced []database.Claim
	// abandoned holds the IDs of the replaced claims that have no files. They don't entitle the
	// table to anyone else's files.
	abandoned []string
	// formerIDs holds the IDs that a registered table had before it was dropped.
	formerIDs []string
	// checked holds the directories that were compared with other owners' claims, and seen holds
	// those claims.
	checked claimList
	seen    []database.Claim
	// lockDeletions is nil unless the metadata file already exists.
	lockDeletions LockFunc
}

// isOwn reports whether claim belongs to p's table or view, or is replaced by p.
func (p *Plan) isOwn(claim database.Claim) bool {
	return p.Base != nil && claim.OwnerID == p.Base.ID || slices.Contains(p.formerIDs, claim.OwnerID) ||
		slices.ContainsFunc(p.replaced, func(r database.Claim) bool { return r.ID == claim.ID })
}

// Plan plans the claims for a new table or view, or for a new version of one. It rejects
// directories that the principal may not use.
func (k *Keeper) Plan(ctx context.Context, r *database.Reader, request Request) (p *Plan, err error) {
	file := request.File
	if err := k.CheckLocation(file.Location); err != nil {
		return nil, err
	}
	// The cache and deletions trust the file's content, and vended credentials can overwrite a file
	// with any other suffix.
	if name := file.MetadataLocation; name != "" && !strings.HasSuffix(name, metadataSuffix) && (k.isolates(name) || k.isolates(file.Location)) {
		return nil, fault.New(fault.Invalid, "Cannot use %s: when the catalog issues credentials, the file name must end with %s", name, metadataSuffix)
	}
	if k.hasRules() {
		if err := k.AwaitRecord(ctx); err != nil {
			return nil, err
		}
	}
	p = &Plan{Request: request, current: k.dirsOf(file)}
	if err := k.authorizeDisallowedDirs(ctx, p); err != nil {
		return nil, err
	}
	// Base has no ID if an earlier commit in the same request creates it.
	if request.Base != nil && request.Base.ID != "" {
		known, err := k.readAfterChecks(ctx, func() ([]database.Claim, error) { return k.knownDirs(ctx, r, request.Base, request.BaseFile) })
		if err != nil {
			return nil, err
		}
		p.held, p.unchecked = known.held(), known.inState(database.Unchecked)
	}
	if file.IsWritten {
		err = k.planRegistration(ctx, r, p)
		if err == nil {
			p.lockDeletions, err = k.config.PrepareRegistration(ctx, r, file, slices.Concat(p.current, p.held[:min(len(p.held), maxEarlierWithCredentials)]))
		}
	} else if err = k.awaitPurgesInNewDirs(ctx, r, p); err == nil {
		err = k.authorizeDirs(ctx, r, p, p.current)
	}
	if err != nil {
		return nil, err
	}
	return p, k.checkCredentialsFit(p)
}

// awaitPurgesInNewDirs waits for the purges that p's claims would obstruct. It must not be called
// for a registration, whose table may be the one being purged, or may use the same files.
func (k *Keeper) awaitPurgesInNewDirs(ctx context.Context, r *database.Reader, p *Plan) error {
	for _, f := range p.current {
		if p.held.contains(f.Path) || p.IsRandom && f.Purpose == database.ForLocation {
			continue
		}
		if err := k.config.AwaitPurges(ctx, r, f); err != nil {
			return err
		}
	}
	return nil
}

// planRegistration plans the claims for an existing metadata file. A previously dropped table gets
// its directories back.
func (k *Keeper) planRegistration(ctx context.Context, r *database.Reader, p *Plan) error {
	named := k.addLoggedDirs(slices.Clone(p.current), p.File)
	above, err := r.ClaimsAbove(ctx, named.paths()...)
	if err == nil {
		err = k.findDroppedClaims(ctx, r, p, above)
	}
	if err != nil {
		return err
	}
	former := claimList(slices.DeleteFunc(above, func(o database.Claim) bool { return !slices.Contains(p.formerIDs, o.OwnerID) }))
	var unchanged, handedOver claimList
	for _, claim := range p.replaced {
		// Within the same namespace, nothing becomes newly shared.
		if slices.Equal(claim.Namespace, p.ID.Namespace) {
			unchanged = k.addDir(unchanged, claim.Location, claim.Purpose)
		} else {
			handedOver = k.addDir(handedOver, claim.Location, claim.Purpose)
		}
	}
	p.held = append(p.held, unchanged...)
	if k.hasRules() {
		around, err := k.claimsAround(ctx, r, unchanged.paths()...)
		if err != nil {
			return err
		}
		p.checked, p.seen = unchanged, around
	}
	if err := k.authorizeDirs(ctx, r, p, slices.Concat(p.current, handedOver)); err != nil {
		return err
	}
	p.held = append(p.held, handedOver...)
	// Directories from the metadata log are optional: only the table's older files need them.
	for _, logged := range named[len(p.current):] {
		if former.index(logged.Location) >= 0 {
			continue
		}
		extended := *p
		if err := k.authorizeDirs(ctx, r, &extended, claimList{logged}); err == nil {
			extended.held = k.addDir(p.held, logged.Location, logged.Purpose)
			*p = extended
		} else if !fault.Is(err, fault.Forbidden) {
			return err
		}
	}
	return nil
}

// findDroppedClaims adds to p.replaced the claims that the registered table had when it was
// dropped, provided that the principal may read and write its last name.
func (k *Keeper) findDroppedClaims(ctx context.Context, r *database.Reader, p *Plan, above []database.Claim) error {
	for _, dropped := range above {
		if dropped.State != database.Dropped || dropped.Name == "" || !strings.EqualFold(dropped.UUID, p.File.UUID) || p.isOwn(dropped) {
			continue
		}
		access, err := k.accessToClaim(ctx, dropped)
		if err != nil {
			return err
		}
		if access < writeAccess {
			continue
		}
		claims, err := k.readAfterChecks(ctx, func() ([]database.Claim, error) { return r.ClaimsOf(ctx, dropped.OwnerID) })
		if err != nil {
			return err
		}
		held := claims.held() // release 0.4 also kept the refused claims of a table that it dropped
		if i := slices.IndexFunc(held, k.isUnproven); i >= 0 {
			return unprovenError(held[i])
		}
		p.replaced, p.formerIDs = append(p.replaced, held...), append(p.formerIDs, dropped.OwnerID)
	}
	return nil
}

// Lock keeps a request's plans valid until its transaction ends, or restarts the transaction if
// they no longer are. Nil plans are ignored.
func (k *Keeper) Lock(ctx context.Context, tx *database.Tx, plans ...*Plan) error {
	plans = slices.DeleteFunc(plans, func(p *Plan) bool { return p == nil })
	if err := k.lockClaims(ctx, tx, plans); err != nil {
		return err
	}
	for _, p := range plans {
		if p.lockDeletions == nil {
			continue
		}
		if err := p.lockDeletions(ctx, tx); err != nil {
			return err
		}
	}
	return nil
}

func (k *Keeper) lockClaims(ctx context.Context, tx *database.Tx, plans []*Plan) error {
	plans = slices.DeleteFunc(slices.Clone(plans), func(p *Plan) bool { return len(p.checked) == 0 })
	if len(plans) == 0 {
		return nil
	}
	if err := k.authorizeTogether(ctx, plans); err != nil {
		return err
	}
	if err := tx.LockClaims(ctx); err != nil {
		return err
	}
	for _, p := range plans {
		isValid, err := k.isStillValid(ctx, &tx.Reader, p)
		if err != nil {
			return err
		}
		if !isValid {
			return tx.Restart()
		}
	}
	return nil
}

// isStillValid reports whether the claims that have appeared since p was made also permit it. Many
// tables of a namespace can be created in one directory concurrently; if each restarted all the
// others, the last ones would time out.
func (k *Keeper) isStillValid(ctx context.Context, r *database.Reader, p *Plan) (bool, error) {
	claims, err := k.claimsAround(ctx, r, p.checked.paths()...)
	if err != nil {
		return false, err
	}
	for _, other := range claimsExcept(claims, p.seen) {
		if isNamespaceClaim(other) || k.isolates(other.Path) && !slices.Equal(other.Namespace, p.ID.Namespace) {
			return false, nil
		}
		if access, err := k.accessToClaim(ctx, other); access < writeAccess {
			return false, err
		}
	}
	// A concurrent request may have registered the same table in another directory.
	return !slices.ContainsFunc(claimsExcept(p.replaced, claims), func(gone database.Claim) bool {
		return slices.Contains(p.formerIDs, gone.OwnerID) && p.checked.contains(gone.Path)
	}), nil
}

// claimsExcept returns the claims that have no counterpart in others with the same owner, path,
// state and owner name.
func claimsExcept(claims, others []database.Claim) []database.Claim {
	type key struct {
		owner, path, namespace, name string
		state                        database.ClaimState
	}
	keyOf := func(c database.Claim) key {
		return key{c.OwnerID, c.Path, database.EncodeNamespace(c.Namespace), c.Name, c.State}
	}
	known := make(map[key]bool, len(others))
	for _, other := range others {
		known[keyOf(other)] = true
	}
	return slices.DeleteFunc(slices.Clone(claims), func(c database.Claim) bool { return known[keyOf(c)] })
}

// Store stores p's claims for next, the new version of the entry.
func (k *Keeper) Store(ctx context.Context, tx *database.Tx, p *Plan, next *database.Entry) (err error) {
	var stored claimList
	if p.Base != nil {
		if stored, err = tx.ClaimsOf(ctx, next.ID); err != nil {
			return err
		}
	}
	held := stored.held()
	if slices.ContainsFunc(p.held, func(f database.Claim) bool { return k.isUnproven(f) && held.index(f.Location) < 0 }) {
		return tx.Restart() // the check has since refused a directory that the plan keeps
	}
	// The plan has already checked any refused directories that the metadata still names.
	refused := stored.inState(database.Refused)
	if err := tx.DeleteClaims(ctx, refused...); err != nil {
		return err
	}
	if err := k.EndReplaced(ctx, tx, p); err != nil {
		return err
	}
	for _, id := range p.formerIDs {
		if err := tx.TransferArchivedClaims(ctx, id, database.Claim{OwnerID: next.ID, State: database.Earlier}); err != nil {
			return err
		}
	}
	owner := database.Claim{OwnerID: next.ID, Kind: p.File.Kind, State: database.Current, Version: next.Version, Check: k.initialCheck()}
	if err := k.putClaims(ctx, tx, owner, claimsExcept(stored, refused), p.current, slices.Concat(p.held, p.unchecked)); err != nil {
		return err
	}
	if len(p.held) <= maxEarlier {
		return nil
	}
	return k.shortenHistory(ctx, tx, next)
}

// NeedsStagedClaims reports whether a staged table's plan must be stored, which is the case if the
// isolation rules apply to any of its directories.
func (k *Keeper) NeedsStagedClaims(p *Plan) bool {
	return slices.ContainsFunc(p.current.paths(), k.isolates)
}

// StoreStaged stores a staged table's plan. The caller must have locked the claims and the
// namespace.
func (k *Keeper) StoreStaged(ctx context.Context, tx *database.Tx, p *Plan) error {
	if err := k.EndReplaced(ctx, tx, p); err != nil {
		return err
	}
	return k.putClaims(ctx, tx, database.Claim{
		OwnerID: uuid.NewString(), Kind: database.Table, State: database.Staged, Namespace: p.ID.Namespace, Name: p.ID.Name,
		Principal: principalID(ctx), ReviewAt: k.nextReview(), Check: k.initialCheck(),
	}, nil, p.current, nil)
}

// initialCheck returns the Check for claims that a request adds.
func (k *Keeper) initialCheck() database.Check {
	if k.config.Credentials == nil {
		return database.CheckSkipped
	}
	return database.CheckPassed
}

// putClaims updates an owner's stored claims to match its current and held directories. The
// remaining fields are copied from owner.
func (k *Keeper) putClaims(ctx context.Context, tx *database.Tx, owner database.Claim, stored, current, held claimList) error {
	var done claimList
	for i, f := range slices.Concat(current, stored, held) {
		if done.index(f.Location) >= 0 {
			continue
		}
		done = append(done, f)
		claim, isCurrent := owner, i < len(current)
		if isCurrent && owner.State != database.Dropped {
			audit.Folders(ctx, f.Location)
		}
		claim.Path, claim.Location, claim.Purpose = f.Path, f.Location, f.Purpose
		if j := stored.index(f.Location); j >= 0 {
			claim.ID, claim.Check = stored[j].ID, keptCheck(stored[j], owner.Check)
		}
		if !isCurrent {
			if claim.State = database.Earlier; !isEffective(f) {
				claim.State = f.State
			}
			if claim.ID != "" && claim.State == f.State { // the row would not change
				continue
			}
		}
		var err error
		if k.deservesClaim(claim) {
			err = tx.PutClaim(ctx, claim)
		} else if claim.ID != "" {
			err = tx.DeleteClaims(ctx, claim)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// keptCheck returns the Check for a stored claim that is being rewritten. A request doesn't check a
// directory that its table already has, so it can't upgrade that claim's Check.
func keptCheck(stored database.Claim, requested database.Check) database.Check {
	if isEffective(stored) && isFromProperty(stored) {
		return stored.Check
	}
	return requested
}

// deservesClaim reports whether claim is worth storing. An earlier metadata file isn't, and neither
// is a directory that would lock everyone out of the warehouse, unless it is a current location.
func (k *Keeper) deservesClaim(claim database.Claim) bool {
	if k.containsWarehouse(claim) && isEffective(claim) {
		return claim.State == database.Current && claim.Purpose == database.ForLocation
	}
	return claim.Purpose != database.ForFile || claim.State != database.Earlier
}

func isOwnedBy(claim database.Claim, id entry.Identifier) bool {
	return hasName(claim, id.Name) && slices.Equal(claim.Namespace, id.Namespace)
}
