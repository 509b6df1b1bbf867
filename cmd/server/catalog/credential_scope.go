package catalog

import (
	"context"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/outside"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// storageOf returns the folders of a table with the principal's access to them. If it has no access, the error has the kind
// fault.Forbidden. p is the plan of a new table, or nil.
func (c *Catalog) storageOf(ctx context.Context, r *database.Reader, id entry.Identifier, t *tables.Table, p *claimPlan) (Storage, error) {
	file, err := entry.TableFile(t)
	if err != nil {
		return Storage{}, err
	}
	if err := c.files.CheckLocation(file.Location); err != nil {
		return Storage{}, fault.New(fault.Forbidden, "Cannot issue credentials: %w", err)
	}
	access := writeAccess // the right to create a table includes writing its first files
	if file.MetadataLocation != "" {
		if access, err = c.accessTo(ctx, database.Table, id); err != nil {
			return Storage{}, err
		}
	}
	if access == noAccess {
		return Storage{}, fault.New(fault.Forbidden, "Not authorized to read table %s", id)
	}
	if c.authorizer != nil {
		if err := c.awaitRecord(ctx); err != nil {
			return Storage{}, err
		}
	}
	if p == nil {
		if p, err = c.planOfExisting(ctx, r, id, file); err != nil {
			return Storage{}, err
		}
	}
	own := slices.DeleteFunc(slices.Concat(p.current, p.held), func(f database.Claim) bool {
		i := p.held.index(f.Location)
		return i >= 0 && f.Purpose != database.ForLocation && c.isUnproven(p.held[i])
	})
	named := c.foldersOf(file)
	if p.base != nil { // a property from an earlier release can name a folder that the table has not got
		named = slices.DeleteFunc(named, func(f database.Claim) bool {
			return f.Purpose != database.ForLocation && c.isolates(f.Path) && !own.contains(f.Path)
		})
	}
	current, earlier := c.foldersForCredentials(named, own)
	if earlier, access, err = c.limitBySharing(ctx, r, p, own, current, earlier, access); err != nil {
		return Storage{}, err
	}
	storage := c.newStorage(id, file, slices.Concat(current, earlier))
	for len(earlier) > 0 && c.checkStorage(storage) != nil { // the table has got them before it had credentials
		earlier = earlier[1:]
		storage = c.newStorage(id, file, slices.Concat(current, earlier))
	}
	storage.Writable = access == writeAccess
	return storage, nil
}

// planOfExisting returns the held folders of a table as a plan. In a replay, the table may no longer have its name. The plan then
// has no folders.
func (c *Catalog) planOfExisting(ctx context.Context, r *database.Reader, id entry.Identifier, file entry.File) (*claimPlan, error) {
	p := &claimPlan{claimRequest: claimRequest{id: id, file: file}}
	e, err := entry.Find(ctx, r, id)
	if e == nil || e.Kind != database.Table || !strings.EqualFold(e.UUID, file.UUID) || p.isStaged() {
		return p, err
	}
	if p.base = e; e.MetadataLocation == file.MetadataLocation {
		p.baseFile = &file
	}
	known, err := c.readAfterChecks(ctx, func() ([]database.Claim, error) { return c.knownFolders(ctx, r, e, p.baseFile) })
	p.held = known.held()
	return p, err
}

// foldersForCredentials returns the current folders and the other own folders that credentials can cover. The location is first.
func (c *Catalog) foldersForCredentials(named, own folderList) (current, earlier folderList) {
	for i, f := range slices.Concat(named, own) {
		switch {
		case f.Purpose == database.ForFile, i > 0 && c.containsWarehouse(f):
		case i < len(named):
			current = append(current, f)
		case !slices.ContainsFunc(slices.Concat(current, earlier), func(o database.Claim) bool { return database.IsWithin(f.Location, o.Location) }):
			earlier = c.addFolder(earlier, f.Location, f.Purpose)
		}
	}
	return current, earlier
}

// limitBySharing reduces an access to what the principal may do with all tables and views that share the current folders. It
// returns the earlier folders that allow this access too.
func (c *Catalog) limitBySharing(
	ctx context.Context, r *database.Reader, p *claimPlan, own, current, earlier folderList, access fileAccess,
) (folderList, fileAccess, error) {
	all := slices.Concat(current, earlier)
	isolated := slices.DeleteFunc(all.paths(), func(path string) bool { return !c.isolates(path) })
	if slices.ContainsFunc(all, func(f database.Claim) bool { return c.isolates(f.Path) && c.containsWarehouse(f) }) {
		return nil, noAccess, defaultFolderError(current[0])
	}
	others, err := c.readAfterChecks(ctx, func() ([]database.Claim, error) {
		around, err := c.claimsAround(ctx, r, isolated...)
		return slices.DeleteFunc(around, func(o database.Claim) bool { return isOfNamespace(o) || p.isOwn(o) || !isEffective(o) }), err
	})
	if err != nil {
		return nil, noAccess, err
	}
	// A dropped table gets no new credentials, because they would outlast the reservation of its folders.
	inUse := slices.DeleteFunc(slices.Clone(others), func(o database.Claim) bool { return o.State == database.Dropped || c.isUnproven(o) })
	for _, f := range current {
		if !c.isolates(f.Path) {
			continue
		}
		// Somebody with keys of the storage has changed the metadata file, or a replayed table has lost its folder.
		if !own.contains(f.Path) && (p.base != nil || !inUse.contains(f.Path)) {
			return nil, noAccess, fault.New(fault.Forbidden, "Not authorized to use %s: the table has no claim on it", f.Location)
		}
		if access, err = c.accessToFolder(ctx, f, others, access); err != nil {
			return nil, noAccess, err
		}
	}
	var allowed folderList
	for _, f := range earlier {
		shared, err := c.accessToFolder(ctx, f, others, access)
		if shared == access {
			allowed = append(allowed, f)
		} else if err != nil && !fault.Is(err, fault.Forbidden) {
			return nil, noAccess, err
		}
	}
	return allowed, access, nil
}

// accessToFolder reduces an access by the claims that overlap with a folder. For noAccess it returns an error.
func (c *Catalog) accessToFolder(ctx context.Context, f database.Claim, others []database.Claim, access fileAccess) (fileAccess, error) {
	for _, other := range others {
		if !overlaps(f, other) {
			continue
		}
		shared, err := c.accessToClaim(ctx, other)
		if err != nil {
			return noAccess, err
		}
		if shared >= access {
			continue
		}
		switch empty, err := c.isAbandoned(ctx, other); {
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

// newStorage returns the storage for folders, of which the first is the location.
func (c *Catalog) newStorage(id entry.Identifier, file entry.File, folders folderList) Storage {
	s := Storage{
		Namespace: id.Namespace, Name: id.Name, Location: file.Location, MetadataLocation: file.MetadataLocation,
		Writable: true, Separator: c.config.Separator,
	}
	for _, f := range folders[min(1, len(folders)):] {
		s.Folders = append(s.Folders, f.Location)
	}
	return s
}

func (c *Catalog) checkStorage(storage Storage) error {
	if limited, ok := c.config.Credentials.(LimitedCredentials); ok {
		return limited.Check(storage)
	}
	return nil
}

// checkCredentialsFit refuses a change after which credentials could not cover all folders of a table any more.
func (c *Catalog) checkCredentialsFit(p *claimPlan) error {
	if len(p.held) == 0 || p.file.Kind != database.Table {
		return nil
	}
	check := func(named folderList) error {
		current, earlier := c.foldersForCredentials(named, p.held)
		all := slices.Concat(current, earlier)
		if len(all) == 0 {
			return nil
		}
		return c.checkStorage(c.newStorage(p.id, entry.File{Location: all[0].Location}, all))
	}
	if err := check(p.current); err != nil && p.base != nil && check(nil) == nil {
		return fault.New(fault.Invalid, "Cannot change the folders of %s, because its earlier folders need credentials too: %v. "+
			"An administrator can end an unused one with release-claim: %s", p.id, err, strings.Join(p.held.paths(), ", "))
	}
	return nil
}

// findFileOutside returns a file or folder of a table that credentials for the storage do not cover, or an empty text.
func (c *Catalog) findFileOutside(ctx context.Context, t *tables.Table, storage Storage) string {
	var covered []string
	stores := map[string]bool{}
	scheme := func(resolved string) string { return resolved[:max(strings.Index(resolved, "://"), 0)] }
	for _, folder := range storage.allFolders() {
		if resolved, err := c.files.Resolve(folder); err == nil && !files.IsLocal(resolved) {
			covered, stores[scheme(resolved)] = append(covered, resolved), true
		}
	}
	place := func(location string) outside.Place {
		if files.IsLocal(location) {
			return outside.OtherStore
		}
		switch resolved, err := c.files.Resolve(location); {
		case err != nil || !stores[scheme(resolved)]:
			return outside.OtherStore
		case slices.ContainsFunc(covered, func(folder string) bool { return database.IsWithin(resolved, folder) }):
			return outside.Covered
		}
		return outside.Uncovered
	}
	if len(covered) == 0 {
		return ""
	}
	for _, p := range folderProperties {
		if folder := t.Property(p.key); place(folder) == outside.Uncovered {
			return folder
		}
	}
	return c.outside.Find(ctx, t, outside.Scope{Name: strings.Join(covered, "\x00"), Place: place, Open: c.files.IO})
}
