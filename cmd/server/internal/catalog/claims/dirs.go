package claims

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
)

// dirProperties lists the properties that redirect new files away from the table's location.
var dirProperties = []struct {
	key     string
	purpose database.Purpose
}{
	{"write.metadata.path", database.ForMetadata},
	{"write.data.path", database.ForData},
	{"write.object-storage.path", database.ForData}, // older clients use these two
	{"write.folder-storage.path", database.ForData},
}

// metadataSuffix is the suffix of the files that vended credentials can't overwrite.
const metadataSuffix = ".metadata.json"

// HasSameFolders reports whether two versions of a table or view write to the same directories.
func HasSameFolders(a, b entry.File) bool {
	for _, p := range dirProperties {
		if a.Content.Property(p.key) != b.Content.Property(p.key) {
			return false
		}
	}
	return a.Location == b.Location && path.Dir(a.MetadataLocation) == path.Dir(b.MetadataLocation)
}

// claimList is a list of directories of a table, view or namespace. An element has an ID only if it
// is stored in the database.
type claimList []database.Claim

// contains reports whether a resolved path is in one of the directories.
func (l claimList) contains(resolved string) bool {
	return slices.ContainsFunc(l, func(f database.Claim) bool { return database.IsWithin(resolved, f.Path) })
}

// index returns the position of the directory with exactly this spelling, or -1. Spelling matters
// because clients use it to look up their credentials.
func (l claimList) index(location string) int {
	return slices.IndexFunc(l, func(f database.Claim) bool { return f.Location == location })
}

// held returns the directories that their owner may use.
func (l claimList) held() claimList {
	return slices.DeleteFunc(slices.Clone(l), func(f database.Claim) bool { return !isEffective(f) })
}

// stored returns the claims that have a row in the database.
func (l claimList) stored() claimList {
	return slices.DeleteFunc(slices.Clone(l), func(f database.Claim) bool { return f.ID == "" })
}

func (l claimList) inState(state database.ClaimState) claimList {
	return slices.DeleteFunc(slices.Clone(l), func(f database.Claim) bool { return f.State != state })
}

// version returns the newest entry version that the claims reflect, or 0 if the owner's metadata
// was never read.
func (l claimList) version() (version int64) {
	for _, f := range l {
		version = max(version, f.Version)
	}
	return version
}

// isEffective reports whether a claim grants its owner the directory and protects the files in it.
func isEffective(claim database.Claim) bool {
	return keepsOthersOut(claim) && claim.State != database.Released
}

// isFromProperty reports whether a claim comes from a property such as write.data.path, or from the
// metadata log.
func isFromProperty(claim database.Claim) bool {
	return claim.Purpose == database.ForData || claim.Purpose == database.ForMetadata
}

// needsCheck reports whether a claim is effective even though its owner hasn't been verified to be
// allowed to use the directory.
func needsCheck(claim database.Claim) bool {
	return isEffective(claim) && isFromProperty(claim) && claim.Check != database.CheckPassed
}

// keepsOthersOut reports whether a claim can keep a new table or view out of its directory.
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

// covers reports whether credentials for outer reach all files in inner. It compares the spellings
// too, because in S3 "a//b" and "a/b" are different directories with the same Path.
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

// addDir appends a directory, unless l already has that spelling or the catalog may not use it.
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

// addUncoveredDir is like addDir, but skips a directory that l already covers.
func (k *Keeper) addUncoveredDir(l claimList, location string, purpose database.Purpose) claimList {
	if slices.ContainsFunc(l, func(f database.Claim) bool { return database.IsWithin(location, f.Location) }) {
		return l
	}
	return k.addDir(l, location, purpose)
}

// dirsOf returns the directories that a metadata file names, plus the file itself if it lies
// outside them.
func (k *Keeper) dirsOf(file entry.File) claimList {
	l := k.addDir(nil, file.Location, database.ForLocation)
	for _, p := range dirProperties {
		l = k.addUncoveredDir(l, file.Content.Property(p.key), p.purpose)
	}
	return k.addUncoveredDir(l, file.MetadataLocation, database.ForFile)
}

// addLoggedDirs appends the earlier table locations implied by the metadata log.
func (k *Keeper) addLoggedDirs(l claimList, file entry.File) claimList {
	if file.Content.Table == nil {
		return l
	}
	previous, _ := file.Content.Table.PreviousLocations() // a corrupt log counts as empty
	for _, logged := range previous {
		if location, ok := strings.CutSuffix(logged[:max(strings.LastIndex(logged, "/"), 0)], "/metadata"); ok {
			l = k.addUncoveredDir(l, location, database.ForMetadata)
		}
	}
	return l
}

// containsWarehouse reports whether dir contains the warehouse, and with it every present and
// future table at a default location.
func (k *Keeper) containsWarehouse(dir database.Claim) bool {
	warehouse, err := k.files.Resolve(k.config.Warehouse)
	return err == nil && database.IsWithin(warehouse, dir.Path)
}

// heldDirs returns the directories that e may use. file is e's metadata file, or nil if it wasn't
// read.
func (k *Keeper) heldDirs(ctx context.Context, r *database.Reader, e *database.Entry, file *entry.File) (claimList, error) {
	known, err := k.knownDirs(ctx, r, e, file)
	return known.held(), err
}

// knownDirs returns e's claims, plus any directories that it acquired through a node whose release
// predates claims. Such nodes checked only locations, so the other directories in the metadata file
// get the state database.Unchecked.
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
	// A client could have overwritten a file with any other suffix.
	isTrusted := file != nil && strings.HasSuffix(file.MetadataLocation, metadataSuffix)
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

// addUncheckedDirs appends the directories from a metadata file's properties and log, as
// database.Unchecked.
func (k *Keeper) addUncheckedDirs(known claimList, file entry.File) claimList {
	count := len(known)
	for _, f := range k.dirsOf(file) {
		if isFromProperty(f) {
			known = k.addDir(known, f.Location, f.Purpose)
		}
	}
	if known.version() == 0 { // not every release stored earlier locations
		known = k.addLoggedDirs(known, file)
	}
	for i := count; i < len(known); i++ {
		known[i].State = database.Unchecked
	}
	return known
}

// claimsAbove returns the effective table and view claims that contain any of the resolved paths.
func (k *Keeper) claimsAbove(ctx context.Context, r *database.Reader, paths ...string) ([]database.Claim, error) {
	claims, err := r.ClaimsAbove(ctx, paths...)
	if err != nil {
		return nil, err
	}
	return k.addUnrecordedClaims(ctx, r, slices.DeleteFunc(claimList(claims).held(), isNamespaceClaim), paths)
}

// claimsAround returns the effective and released claims that overlap any of the resolved paths,
// including those of namespaces.
func (k *Keeper) claimsAround(ctx context.Context, r *database.Reader, paths ...string) ([]database.Claim, error) {
	claims, err := r.ClaimsAround(ctx, paths...)
	if err != nil {
		return nil, err
	}
	claims = slices.DeleteFunc(claims, func(o database.Claim) bool { return !keepsOthersOut(o) })
	return k.addUnrecordedClaims(ctx, r, claims, paths)
}

func isNamespaceClaim(claim database.Claim) bool { return claim.Kind == database.NamespaceKind }

// addUnrecordedClaims adds synthetic claims for locations and metadata files that contain one of
// the paths but have no claim. A release that predates claims left those, and they need protection
// until Run has recorded them.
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
				// An invalid location contains no path, so the error can be ignored.
				claim.Path, _ = k.files.Resolve(e.MetadataLocation)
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
