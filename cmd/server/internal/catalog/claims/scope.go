package claims

import (
	"context"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/outside"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// storageOf returns a table's directories and the principal's access to them. If the principal has
// no access, the error has kind fault.Forbidden. p is the plan of a new table, or nil.
func (k *Keeper) storageOf(ctx context.Context, r *database.Reader, id entry.Identifier, t *tables.Table, p *Plan) (Storage, error) {
	file, err := entry.TableFile(t)
	if err != nil {
		return Storage{}, err
	}
	if err := k.files.CheckLocation(file.Location); err != nil {
		return Storage{}, fault.New(fault.Forbidden, "Cannot issue credentials: %w", err)
	}
	access := writeAccess // permission to create a table covers writing its first files
	if file.MetadataLocation != "" {
		if access, err = k.accessTo(ctx, database.Table, id); err != nil {
			return Storage{}, err
		}
	}
	if access == noAccess {
		return Storage{}, fault.New(fault.Forbidden, "Not authorized to read table %s", id)
	}
	if k.hasRules() {
		if err := k.AwaitRecord(ctx); err != nil {
			return Storage{}, err
		}
	}
	if p == nil {
		if p, err = k.planForExisting(ctx, r, id, file); err != nil {
			return Storage{}, err
		}
	}
	own := slices.DeleteFunc(slices.Concat(p.current, p.held), func(f database.Claim) bool {
		i := p.held.index(f.Location)
		return i >= 0 && f.Purpose != database.ForLocation && k.isUnproven(p.held[i])
	})
	named := k.dirsOf(file)
	// A property set under an earlier release can name a directory that the table wasn't granted.
	if p.Base != nil {
		named = slices.DeleteFunc(named, func(f database.Claim) bool {
			return f.Purpose != database.ForLocation && k.isolates(f.Path) && !own.contains(f.Path)
		})
	}
	current, earlier := k.dirsForCredentials(named, own)
	if earlier, access, err = k.limitBySharing(ctx, r, p, own, current, earlier, access); err != nil {
		return Storage{}, err
	}
	storage := k.newStorage(id, file, slices.Concat(current, earlier))
	// A table can acquire more directories than fit while the catalog vends no credentials. Drop
	// the oldest.
	for len(earlier) > 0 && k.checkStorage(storage) != nil {
		earlier = earlier[1:]
		storage = k.newStorage(id, file, slices.Concat(current, earlier))
	}
	storage.Writable = access == writeAccess
	return storage, nil
}

// planForExisting returns a plan with the directories that an existing table holds. In a replay the
// name may no longer refer to that table, in which case the plan is empty.
func (k *Keeper) planForExisting(ctx context.Context, r *database.Reader, id entry.Identifier, file entry.File) (*Plan, error) {
	p := &Plan{ID: id, File: file}
	e, err := entry.Find(ctx, r, id)
	if e == nil || e.Kind != database.Table || !strings.EqualFold(e.UUID, file.UUID) || p.isStaged() {
		return p, err
	}
	if p.Base = e; e.MetadataLocation == file.MetadataLocation {
		p.BaseFile = &file
	}
	known, err := k.readAfterChecks(ctx, func() ([]database.Claim, error) { return k.knownDirs(ctx, r, e, p.BaseFile) })
	p.held = known.held()
	// The table had credentials for such a directory before the upgrade, and its client would fail
	// without them.
	if i := slices.IndexFunc(p.held, func(f database.Claim) bool { return k.isUnproven(f) && wasProbablyChecked(f) }); i >= 0 && err == nil {
		err = unprovenError(p.held[i])
	}
	return p, err
}

// dirsForCredentials returns the current and earlier directories that credentials can cover. The
// table's location comes first.
func (k *Keeper) dirsForCredentials(named, own claimList) (current, earlier claimList) {
	for i, f := range slices.Concat(named, own) {
		switch {
		case f.Purpose == database.ForFile, i > 0 && k.containsWarehouse(f):
		case i < len(named):
			current = append(current, f)
		case !slices.ContainsFunc(slices.Concat(current, earlier), func(o database.Claim) bool { return database.IsWithin(f.Location, o.Location) }):
			earlier = k.addDir(earlier, f.Location, f.Purpose)
		}
	}
	return current, earlier
}

// limitBySharing lowers access to what the principal may do with every table and view that shares
// the current directories. It also returns the earlier directories that permit the same access.
func (k *Keeper) limitBySharing(
	ctx context.Context, r *database.Reader, p *Plan, own, current, earlier claimList, access fileAccess,
) (claimList, fileAccess, error) {
	all := slices.Concat(current, earlier)
	isolated := slices.DeleteFunc(all.paths(), func(path string) bool { return !k.isolates(path) })
	if slices.ContainsFunc(all, func(f database.Claim) bool { return k.isolates(f.Path) && k.containsWarehouse(f) }) {
		return nil, noAccess, defaultDirError(current[0])
	}
	others, err := k.readAfterChecks(ctx, func() ([]database.Claim, error) {
		around, err := k.claimsAround(ctx, r, isolated...)
		return slices.DeleteFunc(around, func(o database.Claim) bool { return isNamespaceClaim(o) || p.isOwn(o) || !isEffective(o) }), err
	})
	if err != nil {
		return nil, noAccess, err
	}
	// A dropped table gets no new credentials, because they would outlive the reservation of its
	// directories.
	inUse := slices.DeleteFunc(slices.Clone(others), func(o database.Claim) bool { return o.State == database.Dropped || k.isUnproven(o) })
	for _, f := range current {
		if !k.isolates(f.Path) {
			continue
		}
		// Either someone with direct storage access altered the metadata file, or a replayed table
		// has lost its directory.
		if !own.contains(f.Path) && (p.Base != nil || !inUse.contains(f.Path)) {
			return nil, noAccess, fault.New(fault.Forbidden, "Not authorized to use %s: the table has no claim on it", f.Location)
		}
		if access, err = k.accessToDir(ctx, f, others, access); err != nil {
			return nil, noAccess, err
		}
	}
	var allowed claimList
	for _, f := range earlier {
		shared, err := k.accessToDir(ctx, f, others, access)
		if shared == access {
			allowed = append(allowed, f)
		} else if err != nil && !fault.Is(err, fault.Forbidden) {
			return nil, noAccess, err
		}
	}
	return allowed, access, nil
}

// accessToDir lowers access to what the claims that overlap f allow. It returns an error if that
// leaves noAccess.
func (k *Keeper) accessToDir(ctx context.Context, f database.Claim, others []database.Claim, access fileAccess) (fileAccess, error) {
	abandoned := k.abandonedAmong(others)
	for _, other := range others {
		if !overlaps(f, other) {
			continue
		}
		shared, err := k.accessToClaim(ctx, other)
		if err != nil {
			return noAccess, err
		}
		if shared >= access {
			continue
		}
		switch empty, err := abandoned.has(ctx, other); {
		case err != nil:
			return noAccess, err
		case empty && !database.IsWithin(f.Path, other.Path):
		case shared == noAccess:
			return noAccess, overlapError(f, other)
		default:
			access = shared
		}
	}
	return access, nil
}

// newStorage returns the Storage for dirs, the first of which is the table's location.
func (k *Keeper) newStorage(id entry.Identifier, file entry.File, dirs claimList) Storage {
	s := Storage{
		Namespace: id.Namespace, Name: id.Name, Location: file.Location, MetadataLocation: file.MetadataLocation,
		Writable: true,
	}
	for _, f := range dirs[min(1, len(dirs)):] {
		s.Folders = append(s.Folders, f.Location)
	}
	return s
}

func (k *Keeper) checkStorage(storage Storage) error {
	if issuer := k.config.Credentials; issuer != nil && issuer.Check != nil {
		return issuer.Check(storage)
	}
	return nil
}

// checkCredentialsFit rejects a change after which credentials could no longer cover all of a
// table's directories.
func (k *Keeper) checkCredentialsFit(p *Plan) error {
	if len(p.held) == 0 || p.File.Kind != database.Table {
		return nil
	}
	check := func(named claimList) error {
		current, earlier := k.dirsForCredentials(named, p.held)
		all := slices.Concat(current, earlier)
		if len(all) == 0 {
			return nil
		}
		return k.checkStorage(k.newStorage(p.ID, entry.File{Location: all[0].Location}, all))
	}
	if err := check(p.current); err != nil && p.Base != nil && check(nil) == nil {
		return fault.New(fault.Invalid, "Cannot change the directories of %s, because credentials must also cover its former directories: %v. "+
			"An administrator can release an unused one with release-claim: %s", p.ID, err, strings.Join(p.held.paths(), ", "))
	}
	return nil
}

// findFileOutside returns a file or directory of t that credentials for storage don't cover, or ""
// if there is none.
func (k *Keeper) findFileOutside(ctx context.Context, t *tables.Table, storage Storage) (string, error) {
	var covered []string
	stores := map[string]bool{}
	scheme := func(resolved string) string { return resolved[:max(strings.Index(resolved, "://"), 0)] }
	for _, dir := range storage.allDirs() {
		if resolved, err := k.files.Resolve(dir); err == nil && !files.IsLocal(resolved) {
			covered, stores[scheme(resolved)] = append(covered, resolved), true
		}
	}
	place := func(location string) outside.Place {
		if files.IsLocal(location) {
			return outside.OtherStore
		}
		switch resolved, err := k.files.Resolve(location); {
		case err != nil || !stores[scheme(resolved)]:
			return outside.OtherStore
		case slices.ContainsFunc(covered, func(dir string) bool { return database.IsWithin(resolved, dir) }):
			return outside.Covered
		}
		return outside.Uncovered
	}
	if len(covered) == 0 {
		return "", nil
	}
	for _, p := range dirProperties {
		if dir := t.Property(p.key); place(dir) == outside.Uncovered {
			return dir, nil
		}
	}
	return k.outside.Find(ctx, t, outside.Scope{Name: strings.Join(covered, "\x00"), Place: place, Open: k.files.IO})
}
