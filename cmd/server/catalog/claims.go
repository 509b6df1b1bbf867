package catalog

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// A request claims folders in two steps. First it compares the folders with existing claims, which can need the object store.
// Then its transaction locks all claims, and starts again if the compared claims have changed.

// reviewDelay is the time after which the claims of a staged or dropped table end if their folders are empty. It is longer
// than the lifetime of all credentials.
const reviewDelay = 24 * time.Hour

// claimRequest asks for the folders in a metadata file.
type claimRequest struct {
	id   identifier
	file metadataFile
	// namespace is the namespace of the table or view. It is nil for a commit to an existing one.
	namespace *database.Namespace
	// base is the existing entry, or nil. baseFile is its metadata file, or nil if the request has not read it.
	base     *database.Entry
	baseFile *metadataFile
	// isRandom is true if the catalog has chosen the location.
	isRandom bool
}

func (r claimRequest) isStaged() bool { return r.file.metadataLocation == "" }

// claimPlan has the folders that a table or view may claim.
type claimPlan struct {
	claimRequest
	// current has the folders in the metadata file. held has those that the table or view may use without a check.
	current, held folderList
	// replaced has the claims of staged and dropped tables that end.
	replaced []database.Claim
	// checked has the folders that were compared with the claims of others, and seen has these claims.
	checked folderList
	seen    []database.Claim
	// withFiles has the folders of dropped tables in which files were found. Many tables can have the same data folder.
	withFiles []string
}

// isOwn reports whether a claim belongs to the table or view of the plan, or ends with the plan.
func (p *claimPlan) isOwn(claim database.Claim) bool {
	return p.base != nil && claim.OwnerID == p.base.ID ||
		slices.ContainsFunc(p.replaced, func(r database.Claim) bool { return r.ID == claim.ID })
}

// planClaims returns the folders of a new table or view, or of a new version. It refuses folders that the principal may not use.
func (c *Catalog) planClaims(ctx context.Context, r *database.Reader, request claimRequest) (p *claimPlan, err error) {
	file := request.file
	if err := c.checkLocation(file.location); err != nil {
		return nil, err
	}
	// The cache and deletions trust the content of the file, and credentials can replace a file with any other name.
	if name := file.metadataLocation; name != "" && !strings.HasSuffix(name, metadataSuffix) && (c.isolates(name) || c.isolates(file.location)) {
		return nil, fault.New(fault.Invalid, "Cannot use %s: in a catalog that issues credentials, the name must end with %s", name, metadataSuffix)
	}
	p = &claimPlan{claimRequest: request, current: c.foldersOf(file)}
	if err := c.authorizeUnreachableFolders(ctx, p); err != nil {
		return nil, err
	}
	if request.base != nil && request.base.ID != "" { // without an ID, an earlier commit of the same request creates it
		if p.held, err = c.heldFolders(ctx, r, request.base, request.baseFile); err != nil {
			return nil, err
		}
	}
	if file.written {
		err = c.planRegistration(ctx, r, p)
	} else {
		err = c.authorizeFolders(ctx, r, p, p.current)
	}
	if err != nil {
		return nil, err
	}
	return p, c.checkCredentialsFit(p)
}

// planRegistration plans the claims for an existing metadata file. A table that was dropped gets its folders back.
func (c *Catalog) planRegistration(ctx context.Context, r *database.Reader, p *claimPlan) error {
	named := c.addLoggedFolders(slices.Clone(p.current), p.file)
	if err := c.findDroppedClaims(ctx, r, p, named); err != nil {
		return err
	}
	var unchanged, handedOver folderList
	for _, claim := range p.replaced {
		if slices.Equal(claim.Namespace, p.id.namespace) { // it shares no more folders than before
			unchanged = c.addFolder(unchanged, claim.Location, claim.Purpose)
		} else {
			handedOver = c.addFolder(handedOver, claim.Location, claim.Purpose)
		}
	}
	p.held = append(p.held, unchanged...)
	if c.authorizer != nil {
		around, err := c.claimsAround(ctx, r, unchanged.paths()...)
		if err != nil {
			return err
		}
		p.checked, p.seen = unchanged, around
	}
	if err := c.authorizeFolders(ctx, r, p, slices.Concat(p.current, handedOver)); err != nil {
		return err
	}
	p.held = append(p.held, handedOver...)
	for _, logged := range named[len(p.current):] { // the table works without these, apart from its older files
		extended := *p
		if err := c.authorizeFolders(ctx, r, &extended, folderList{logged}); err == nil {
			extended.held = c.addFolder(p.held, logged.Location, logged.Purpose)
			*p = extended
		} else if !fault.Is(err, fault.Forbidden) {
			return err
		}
	}
	return nil
}

// findDroppedClaims sets p.replaced to all claims that the registered table had, if the principal has the rights on its last name.
func (c *Catalog) findDroppedClaims(ctx context.Context, r *database.Reader, p *claimPlan, named folderList) error {
	above, err := r.ClaimsAbove(ctx, named.paths()...)
	if err != nil {
		return err
	}
	for _, dropped := range above {
		if dropped.State != database.Dropped || dropped.Name == "" || !strings.EqualFold(dropped.UUID, p.file.uuid) || p.isOwn(dropped) {
			continue
		}
		access, err := c.accessToClaim(ctx, dropped)
		if err != nil {
			return err
		}
		if access < writeAccess {
			continue
		}
		claims, err := r.ClaimsOf(ctx, dropped.OwnerID)
		if err != nil {
			return err
		}
		p.replaced = append(p.replaced, claims...)
	}
	return nil
}

// lockClaims makes the plans of a request valid until its transaction ends, or restarts the transaction. It accepts nil plans.
func (c *Catalog) lockClaims(ctx context.Context, tx *database.Tx, plans ...*claimPlan) error {
	plans = slices.DeleteFunc(plans, func(p *claimPlan) bool { return p == nil || len(p.checked) == 0 })
	if len(plans) == 0 {
		return nil
	}
	if err := c.authorizeTogether(ctx, plans); err != nil {
		return err
	}
	if err := tx.LockClaims(ctx); err != nil {
		return err
	}
	for _, p := range plans {
		claims, err := c.claimsAround(ctx, &tx.Reader, p.checked.paths()...)
		if err != nil {
			return err
		}
		if !isSubset(claims, p.seen) {
			return tx.Restart()
		}
		for _, claim := range p.replaced { // a concurrent request may have got the same files, in another folder
			if p.checked.contains(claim.Path) && !isSubset([]database.Claim{claim}, claims) {
				return tx.Restart()
			}
		}
	}
	return nil
}

// isSubset reports whether all claims are among others, with the same state and the same name of their owner.
func isSubset(claims, others []database.Claim) bool {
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
	return !slices.ContainsFunc(claims, func(c database.Claim) bool { return !known[keyOf(c)] })
}

// lockNamespace locks the namespace of a new table or view. A random location needs no lock on the claims, because the claim of
// the namespace keeps others away. So lockNamespace restarts the transaction if that claim has changed.
func lockNamespace(ctx context.Context, tx *database.Tx, p *claimPlan) (*database.Namespace, error) {
	n, err := getNamespace(ctx, &tx.Reader, p.id.namespace, database.Shared)
	if err == nil && p.isRandom && namespaceLocation(n) != namespaceLocation(p.namespace) {
		return nil, tx.Restart()
	}
	return n, err
}

// storeClaims stores a plan for the next version of an entry.
func (c *Catalog) storeClaims(ctx context.Context, tx *database.Tx, p *claimPlan, next *database.Entry) (err error) {
	var stored []database.Claim
	if p.base != nil {
		if stored, err = tx.ClaimsOf(ctx, next.ID); err != nil {
			return err
		}
	}
	if err := tx.DeleteClaims(ctx, p.replaced...); err != nil {
		return err
	}
	return c.putClaims(ctx, tx, database.Claim{OwnerID: next.ID, Kind: p.file.kind, State: database.Current, Version: next.Version}, stored, p.current, p.held)
}

// storeStagedClaims stores the plan of a staged table.
func (c *Catalog) storeStagedClaims(ctx context.Context, tx *database.Tx, p *claimPlan) error {
	if err := c.lockClaims(ctx, tx, p); err != nil {
		return err
	}
	if _, err := lockNamespace(ctx, tx, p); err != nil {
		return err
	}
	if err := tx.DeleteClaims(ctx, p.replaced...); err != nil {
		return err
	}
	return c.putClaims(ctx, tx, database.Claim{
		OwnerID: uuid.NewString(), Kind: database.Table, State: database.Staged, Namespace: p.id.namespace, Name: p.id.name,
		Principal: principalID(ctx), ReviewAt: c.config.Now().Add(reviewDelay).UnixMilli(),
	}, nil, p.current, nil)
}

// putClaims makes the stored claims of an owner equal to its current and held folders. The claims get their other fields from owner.
func (c *Catalog) putClaims(ctx context.Context, tx *database.Tx, owner database.Claim, stored, current, held folderList) error {
	var done folderList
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
		if !isCurrent {
			claim.State = database.Earlier
		}
		if j := stored.index(f.Location); j >= 0 {
			claim.ID = stored[j].ID
		}
		var err error
		if c.deservesClaim(claim) {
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

// deservesClaim returns false for an earlier metadata file. It also returns false for a folder that would keep everybody out of the
// warehouse, unless it is a current location.
func (c *Catalog) deservesClaim(claim database.Claim) bool {
	if c.containsWarehouse(claim) {
		return claim.State == database.Current && claim.Purpose == database.ForLocation
	}
	return claim.Purpose != database.ForFile || claim.State != database.Earlier
}

// keepClaimsOfDropped marks the claims of an entry as dropped. Call it before the entry is deleted.
func (c *Catalog) keepClaimsOfDropped(ctx context.Context, tx *database.Tx, id identifier, e *database.Entry, purges bool) error {
	held, err := c.heldFolders(ctx, &tx.Reader, e, nil)
	if err != nil {
		return err
	}
	above, err := tx.ClaimsAbove(ctx, held.paths()...)
	if err != nil {
		return err
	}
	// A job that creates and drops the same table each day would add a claim each day.
	repeated := slices.DeleteFunc(above, func(o database.Claim) bool {
		return o.State != database.Dropped || !isOwnedBy(o, id) || o.Kind != e.Kind || held.index(o.Location) < 0
	})
	if err := tx.DeleteClaims(ctx, repeated...); err != nil {
		return err
	}
	stored := slices.DeleteFunc(slices.Clone(held), func(f database.Claim) bool { return f.ID == "" })
	owner := database.Claim{
		OwnerID: e.ID, Kind: e.Kind, State: database.Dropped, Namespace: id.namespace, Name: id.name,
		ReviewAt: c.config.Now().Add(reviewDelay).UnixMilli(),
	}
	if !purges {
		owner.UUID = e.UUID
	}
	return c.putClaims(ctx, tx, owner, stored, held, nil)
}

func isOwnedBy(claim database.Claim, id identifier) bool {
	return claim.Name == id.name && slices.Equal(claim.Namespace, id.namespace)
}
