package claims

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// This file implements the isolation rules, which keep a principal away from other tables' files.
// The package documentation lists them under "Claiming a directory".

// isolates reports whether the isolation rules apply to a location.
func (k *Keeper) isolates(location string) bool {
	return k.hasRules() && k.vends(location)
}

// authorizeDirs returns an error unless the principal may add dirs to p.
func (k *Keeper) authorizeDirs(ctx context.Context, r *database.Reader, p *Plan, dirs claimList) error {
	for _, f := range dirs {
		var err error
		switch {
		case k.isolates(f.Path):
			if !k.isHeld(p, f) {
				err = k.authorizeIsolatedDir(ctx, r, p, f)
			}
		case k.hasRules() && f.Purpose == database.ForLocation && !p.IsRandom:
			err = k.authorizeLocation(ctx, r, p, f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (k *Keeper) isHeld(p *Plan, f database.Claim) bool {
	return slices.ContainsFunc(p.held, func(held database.Claim) bool {
		if k.isUnproven(held) { // the table may keep it, but the claim stays unproven
			return held.Location == f.Location && held.Purpose == f.Purpose
		}
		return covers(held, f) && (held.Path == f.Path || !k.containsWarehouse(held))
	})
}

func (k *Keeper) authorizeIsolatedDir(ctx context.Context, r *database.Reader, p *Plan, f database.Claim) error {
	if k.containsWarehouse(f) {
		return defaultDirError(f)
	}
	around, err := k.readAfterChecks(ctx, func() ([]database.Claim, error) { return k.claimsAround(ctx, r, f.Path) })
	if err != nil {
		return err
	}
	isRandom := p.IsRandom && f.Purpose == database.ForLocation
	if isRandom && !slices.ContainsFunc(around, func(o database.Claim) bool { return !isNamespaceClaim(o) }) {
		return nil
	}
	p.checked, p.seen = append(p.checked, f), append(p.seen, around...)
	var owners claimList
	abandoned := k.abandonedAmong(around)
	for _, other := range around {
		if isNamespaceClaim(other) {
			continue
		}
		counts, err := k.authorizeSharing(ctx, p, f, other, abandoned)
		if err != nil {
			return err
		}
		if counts && covers(other, f) && !k.containsWarehouse(other) {
			owners = append(owners, other)
		}
	}
	if isRandom || slices.ContainsFunc(owners, func(o database.Claim) bool { return !k.isUnproven(o) }) {
		return nil
	}
	if len(owners) > 0 {
		return unprovenError(f)
	}
	if slices.ContainsFunc(around, func(o database.Claim) bool {
		return isNamespaceClaim(o) && o.IsLive() && database.IsWithin(o.Path, f.Path)
	}) {
		return defaultDirError(f)
	}
	if err := k.authorizeInNamespaceDir(ctx, p.ID, p.File.Kind, f, around); err != nil {
		return err
	}
	if err = k.authorizeFilesWithoutOwner(ctx, f); fault.Is(err, fault.Forbidden) {
		// A concurrent request may have claimed the directory since the claims were read, and its
		// client may have written these files.
		if latest, _ := k.claimsAround(ctx, r, f.Path); len(claimsExcept(latest, around)) > 0 {
			return k.authorizeIsolatedDir(ctx, r, p, f)
		}
	}
	return err
}

// authorizeSharing returns an error unless f may overlap other, the claim of another table or view.
// counts is false if other's files are gone.
func (k *Keeper) authorizeSharing(ctx context.Context, p *Plan, f, other database.Claim, abandoned *abandonedClaims) (counts bool, err error) {
	if p.isOwn(other) {
		return !slices.Contains(p.abandoned, other.ID), nil
	}
	empty, err := abandoned.has(ctx, other)
	if err != nil {
		return false, err
	}
	if empty {
		return false, k.replaceAbandoned(p, f, other)
	}
	access, err := k.accessToClaim(ctx, other)
	switch {
	case err != nil:
		return false, err
	case access < writeAccess:
		return false, overlapError(f, other)
	case isSuccessor(ctx, p, other) && database.IsWithin(other.Path, f.Path):
		p.replaced = append(p.replaced, other)
	case !slices.Equal(other.Namespace, p.ID.Namespace) && !k.containsWarehouse(other):
		return false, otherNamespaceError(f, other)
	}
	return true, nil
}

// replaceAbandoned lets p end a claim that has no files, unless another namespace's credentials can
// still reach the directory.
func (k *Keeper) replaceAbandoned(p *Plan, f, other database.Claim) error {
	if until, isReserved := k.reservedUntil(other); isReserved && !slices.Equal(other.Namespace, p.ID.Namespace) {
		return fault.New(fault.Forbidden, "Not authorized to use %s before %s: until then, credentials issued in another namespace for %s can still access it",
			f.Location, until.UTC().Format(time.RFC3339), describeOwner(other))
	}
	p.replaced, p.abandoned = append(p.replaced, other), append(p.abandoned, other.ID)
	return nil
}

// isSuccessor reports whether p's table takes over the files of a staged or dropped table.
func isSuccessor(ctx context.Context, p *Plan, other database.Claim) bool {
	switch {
	case other.IsLive():
		return false
	case other.Principal == principalID(ctx), other.Name == "":
		return true
	}
	return isOwnedBy(other, p.ID) && !p.isStaged() // the same name has the same readers
}

// authorizeTogether applies the sharing rules among the tables of one transaction, whose claims
// aren't stored yet.
func (k *Keeper) authorizeTogether(ctx context.Context, plans []*Plan) error {
	for i, p := range plans {
		for _, q := range plans[:i] {
			j := slices.IndexFunc(p.checked, func(f database.Claim) bool {
				return slices.ContainsFunc(q.checked, func(g database.Claim) bool { return overlaps(f, g) }) && k.isolates(f.Path)
			})
			if j < 0 || entry.CompareIdentifiers(p.ID, q.ID) == 0 {
				continue
			}
			other := database.Claim{Kind: database.Table, State: database.Current, Namespace: q.ID.Namespace, Name: q.ID.Name, Path: p.checked[j].Path}
			if _, err := k.authorizeSharing(ctx, &Plan{ID: p.ID}, p.checked[j], other, k.abandonedAmong(nil)); err != nil {
				return err
			}
		}
	}
	return nil
}

// authorizeFilesWithoutOwner rejects a non-empty directory, unless the principal may read and write
// the root namespace.
func (k *Keeper) authorizeFilesWithoutOwner(ctx context.Context, f database.Claim) error {
	if access, err := k.accessToRoot(ctx); access == writeAccess || err != nil {
		return err
	}
	if found, err := k.hasFiles(ctx, f, func(name string) bool { return hasMark(ctx, name) }); !found {
		return err
	}
	return fault.New(fault.Forbidden,
		"Not authorized to use %s: it contains files that belong to no table. Claiming them requires read and write permission on the root namespace", f.Location)
}

// authorizeDisallowedDirs rejects a new directory outside the allowed locations, unless the
// principal may read and write the root namespace. The catalog can't inspect such a directory, and
// the table would acquire it if an administrator allowed it later.
func (k *Keeper) authorizeDisallowedDirs(ctx context.Context, p *Plan) error {
	for _, property := range dirProperties {
		dir := p.File.Content.Property(property.key)
		err := k.files.CheckLocation(dir)
		if !errors.Is(err, files.ErrNotAllowed) || !k.isolates(dir) || p.BaseFile != nil && p.BaseFile.Content.Property(property.key) == dir {
			continue
		}
		if access, failed := k.accessToRoot(ctx); access < writeAccess {
			return cmp.Or(failed, fault.New(fault.Forbidden, "Not authorized to use %s: %w", property.key, err))
		}
	}
	return nil
}

// PlanRename rejects moving a table or view to another namespace while it shares a directory with
// others in its current one. It returns a nil plan if the isolation rules don't apply.
func (k *Keeper) PlanRename(ctx context.Context, r *database.Reader, from, to entry.Identifier) (*Plan, error) {
	if k.config.Credentials == nil || !k.hasRules() || slices.Equal(from.Namespace, to.Namespace) {
		return nil, nil
	}
	e, err := entry.Find(ctx, r, from)
	if e == nil {
		return nil, err
	}
	if err := k.AwaitRecord(ctx); err != nil {
		return nil, err
	}
	held, err := k.heldDirs(ctx, r, e, nil)
	if err != nil {
		return nil, err
	}
	p := &Plan{ID: to, Base: e}
	p.checked = slices.DeleteFunc(held, func(f database.Claim) bool { return !k.isolates(f.Path) || k.containsWarehouse(f) })
	if p.seen, err = k.claimsAround(ctx, r, p.checked.paths()...); err != nil {
		return nil, err
	}
	abandoned := k.abandonedAmong(p.seen)
	for _, other := range p.seen {
		if isNamespaceClaim(other) || p.isOwn(other) || !slices.Equal(other.Namespace, from.Namespace) || k.containsWarehouse(other) {
			continue
		}
		if empty, err := abandoned.has(ctx, other); err != nil {
			return nil, err
		} else if !empty {
			return nil, fault.New(fault.Forbidden, "Not authorized to move %s to another namespace: it shares a directory with %s. "+
				"An administrator can release an unused claim with release-claim", from, describeOwner(other))
		}
		// End the claim, or it would count again as soon as the directory has files.
		p.replaced = append(p.replaced, other)
	}
	return p, nil
}

// describeOwner describes a claim's owner for an error message. It omits the name, which the
// principal may not be allowed to know.
func describeOwner(claim database.Claim) string {
	owner := "another table or view"
	switch {
	case claim.State == database.Staged:
		owner = "a staged table"
	case claim.State == database.Dropped:
		owner = "a dropped table or view"
	case claim.State == database.Released:
		owner = "a table that has since moved"
	case isNamespaceClaim(claim):
		owner = "another namespace"
	}
	if claim.ID == "" {
		return owner
	}
	return owner + " (claim " + claim.ID + ")"
}

func overlapError(f, other database.Claim) error {
	return fault.New(fault.Forbidden, "Not authorized to use %s: it overlaps a directory claimed by %s", f.Location, describeOwner(other))
}

func otherNamespaceError(f, other database.Claim) error {
	return fault.New(fault.Forbidden, "Not authorized to use %s: it overlaps a directory claimed by %s, and different namespaces cannot share a directory",
		f.Location, describeOwner(other))
}

func defaultDirError(f database.Claim) error {
	return fault.New(fault.Forbidden, "Not authorized to use %s: the catalog creates other tables there", f.Location)
}
