package claims

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
)

// dirProperties has the properties that send new files to another folder than the location.
var dirProperties = []struct {
	key     string
	purpose database.Purpose
}{
	{"write.metadata.path", database.ForMetadata},
	{"write.data.path", database.ForData},
	{"write.object-storage.path", database.ForData}, // older clients use these two
	{"write.folder-storage.path", database.ForData},
}

// metadataSuffix ends the names of the files that credentials cannot replace.
const metadataSuffix = ".metadata.json"

// HasSameFolders reports whether two versions of a table or view put their files into the same folders.
func HasSameFolders(a, b entry.File) bool {
	for _, p := range dirProperties {
		if a.Content.Property(p.key) != b.Content.Property(p.key) {
			return false
		}
	}
	return a.Location == b.Location && path.Dir(a.MetadataLocation) == path.Dir(b.MetadataLocation)
}

// claimList has the folders of a table, view or namespace. A folder has an ID only if it is stored in the database.
type claimList []database.Claim

// contains reports whether a resolved path is in one of the folders.
func (l claimList) contains(resolved string) bool {
	return slices.ContainsFunc(l, func(f database.Claim) bool { return database.IsWithin(resolved, f.Path) })
}

// index returns the position of the folder with exactly this spelling, or -1. Clients find their credentials by the spelling.
func (l claimList) index(location string) int {
	return slices.IndexFunc(l, func(f database.Claim) bool { return f.Location == location })
}

// held returns the folders that their owner may use.
func (l claimList) held() claimList {
	return slices.DeleteFunc(slices.Clone(l), func(f database.Claim) bool { return !isEffective(f) })
}

// stored returns the folders that have a row in the database.
func (l claimList) stored() claimList {
	return slices.DeleteFunc(slices.Clone(l), func(f database.Claim) bool { return f.ID == "" })
}

func (l claimList) inState(state database.ClaimState) claimList {
	return slices.DeleteFunc(slices.Clone(l), func(f database.Claim) bool { return f.State != state })
}

// version returns the newest version of the owner that the claims reflect, or 0 if its metadata was never read.
func (l claimList) version() (version int64) {
	for _, f := range l {
		version = max(version, f.Version)
	}
	return version
}

// isEffective reports whether a claim gives its owner a folder, and protects the files in it.
func isEffective(claim database.Claim) bool {
	return keepsOthersOut(claim) && claim.State != database.Released
}

// isFromProperty reports whether a folder comes from a property such as write.data.path, or from the log of metadata files.
func isFromProperty(claim database.Claim) bool {
	return claim.Purpose == database.ForData || claim.Purpose == database.ForMetadata
}

// needsCheck reports whether a claim is effective, although it is not certain that its owner may use the folder.
func needsCheck(claim database.Claim) bool {
	return isEffective(claim) && isFromProperty(claim) && claim.Check != database.CheckPassed
}

// keepsOthersOut reports whether a claim can keep a new table or view out of its folder.
func keepsOthersOut(claim database.Claim) bool {
	return claim.State != database.Unchecked && claim.State != database.Refused
}

func (l claimList) paths() []string {
	paths := make([]string, len(l))
	for i, f := range l {
		paths[i] = f.Path
	}
	return paths
}

// covers reports whether credentials for a folder reach all files of another one. In S3, "a//b" and "a/b" are different
// folders, although they have the same Path.
func covers(outer, inner database.Claim) bool {
	return database.IsWithin(inner.Path, outer.Path) && database.IsWithin(withoutScheme(inner.Location), withoutScheme(outer.Location))
}

func withoutScheme(location string) string {
	if _, rest, ok := strings.Cut(location, "://"); ok {
		return rest
	}
	return location
}

func overlaps(a, b database.Claim) bool {
	return database.IsWithin(a.Path, b.Path) || database.IsWithin(b.Path, a.Path)
}

// addDir appends a folder, unless the list has its spelling or the catalog may not use it.
func (k *Keeper) addDir(l claimList, location string, purpose database.Purpose) claimList {
	if location == "" || k.files.CheckLocation(location) != nil {
		return l
	}
	resolved, err := k.files.Resolve(location)
	if location = strings.TrimRight(location, "/"); err != nil || l.index(location) >= 0 {
		return l
	}
	return append(l, database.Claim{Path: resolved, Location: location, Purpose: purpose})
}

// addUncoveredDir is addFolder, but skips a folder that the list already covers.
func (k *Keeper) addUncoveredDir(l claimList, location string, purpose database.Purpose) claimList {
	if slices.ContainsFunc(l, func(f database.Claim) bool { return database.IsWithin(location, f.Location) }) {
		return l
	}
	return k.addDir(l, location, purpose)
}

// dirsOf returns the folders that a metadata file names, and the file itself if it is elsewhere.
func (k *Keeper) dirsOf(file entry.File) claimList {
	l := k.addDir(nil, file.Location, database.ForLocation)
	for _, p := range dirProperties {
		l = k.addUncoveredDir(l, file.Content.Property(p.key), p.purpose)
	}
	return k.addUncoveredDir(l, file.MetadataLocation, database.ForFile)
}

// addLoggedDirs appends the locations that the log of earlier metadata files shows.
func (k *Keeper) addLoggedDirs(l claimList, file entry.File) claimList {
	if file.Content.Table == nil {
		return l
	}
	previous, _ := file.Content.Table.PreviousLocations() // a damaged log shows none
	for _, logged := range previous {
		if location, ok := strings.CutSuffix(logged[:max(strings.LastIndex(logged, "/"), 0)], "/metadata"); ok {
			l = k.addUncoveredDir(l, location, database.ForMetadata)
		}
	}
	return l
}

// containsWarehouse reports whether a folder contains all tables with a default location, also future ones.
func (k *Keeper) containsWarehouse(dir database.Claim) bool {
	warehouse, err := k.files.Resolve(k.config.Warehouse)
	return err == nil && database.IsWithin(warehouse, dir.Path)
}

// heldDirs returns the folders that an entry may use. file is the entry's metadata file, or nil if it was not read.
func (k *Keeper) heldDirs(ctx context.Context, r *database.Reader, e *database.Entry, file *entry.File) (claimList, error) {
	known, err := k.knownDirs(ctx, r, e, file)
	return known.held(), err
}

// knownDirs returns the claims of an entry, and the folders that a node without claims has given it. Such a node has checked
// only locations. So the other folders in the metadata file are database.Unchecked.
func (k *Keeper) knownDirs(ctx context.Context, r *database.Reader, e *database.Entry, file *entry.File) (claimList, error) {
	claims, err := r.ClaimsOf(ctx, e.ID)
	known := claimList(claims)
	if err != nil || len(known) > 0 && known.version() == e.Version {
		return known, err
	}
	location, err := r.LocationOf(ctx, e)
	if err != nil {
		return nil, err
	}
	isTrusted := file != nil && strings.HasSuffix(file.MetadataLocation, metadataSuffix) // a client may have replaced any other file
	if isTrusted {
		if resolved, _ := k.files.Resolve(file.Location); location == "" || location == resolved {
			known = k.addDir(known, file.Location, database.ForLocation)
		}
	}
	earlier, err := r.EarlierLocations(ctx, e)
	if err != nil {
		return nil, err
	}
	for _, row := range append(earlier, database.Folders{Location: location}) {
		if !slices.Contains(known.paths(), row.Location) {
			known = k.addDir(known, row.Location, database.ForLocation)
		}
	}
	if isTrusted {
		known = k.addUncheckedDirs(known, *file)
	}
	if resolved, err := k.files.Resolve(e.MetadataLocation); err == nil && !known.held().contains(resolved) {
		known = k.addDir(known, e.MetadataLocation, database.ForFile)
	}
	return known, nil
}

// addUncheckedDirs appends the folders in the properties and in the log of a metadata file.
func (k *Keeper) addUncheckedDirs(known claimList, file entry.File) claimList {
	count := len(known)
	for _, f := range k.dirsOf(file) {
		if isFromProperty(f) {
			known = k.addDir(known, f.Location, f.Purpose)
		}
	}
	if known.version() == 0 { // not all releases have stored the earlier locations
		known = k.addLoggedDirs(known, file)
	}
	for i := count; i < len(known); i++ {
		known[i].State = database.Unchecked
	}
	return known
}

// claimsAbove returns the effective claims of tables and views that contain one of the resolved paths.
func (k *Keeper) claimsAbove(ctx context.Context, r *database.Reader, paths ...string) ([]database.Claim, error) {
	claims, err := r.ClaimsAbove(ctx, paths...)
	if err != nil {
		return nil, err
	}
	return k.addUnrecordedClaims(ctx, r, slices.DeleteFunc(claimList(claims).held(), isNamespaceClaim), paths)
}

// claimsAround returns the effective and the released claims that overlap with one of the resolved paths, also those of namespaces.
func (k *Keeper) claimsAround(ctx context.Context, r *database.Reader, paths ...string) ([]database.Claim, error) {
	claims, err := r.ClaimsAround(ctx, paths...)
	if err != nil {
		return nil, err
	}
	claims = slices.DeleteFunc(claims, func(o database.Claim) bool { return !keepsOthersOut(o) })
	return k.addUnrecordedClaims(ctx, r, claims, paths)
}

func isNamespaceClaim(claim database.Claim) bool { return claim.Kind == database.NamespaceKind }

// addUnrecordedClaims adds the locations and metadata files that contain one of the paths but have no claim. A node without
// claims can write them during an upgrade. They get their claims from Run when the next node starts.
func (k *Keeper) addUnrecordedClaims(ctx context.Context, r *database.Reader, claims []database.Claim, paths []string) ([]database.Claim, error) {
	isAbove, recorded := map[string]bool{}, map[[2]string]bool{}
	var dirs []string
	for _, p := range paths {
		for _, dir := range append(files.ParentFolders(p), p) {
			if !isAbove[dir] {
				isAbove[dir], dirs = true, append(dirs, dir)
			}
		}
	}
	for _, claim := range claims {
		recorded[[2]string{claim.OwnerID, claim.Path}] = true
	}
	for chunk := range slices.Chunk(dirs, 500) {
		entries, err := r.EntriesInFolders(ctx, chunk, "")
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			claim := database.Claim{OwnerID: e.ID, Kind: e.Kind, State: database.Current, Namespace: e.Namespace(), Name: e.Name}
			claim.Path, claim.Purpose = e.Location, database.ForLocation
			if !isAbove[e.Location] {
				claim.Path, _ = k.files.Resolve(e.MetadataLocation) // an invalid location is above no path
				claim.Purpose = database.ForFile
			}
			claim.Location = claim.Path
			if key := [2]string{e.ID, claim.Path}; isAbove[claim.Path] && !recorded[key] {
				recorded[key], claims = true, append(claims, claim)
			}
		}
	}
	return claims, nil
}
