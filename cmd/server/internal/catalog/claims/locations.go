package claims

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// maxIsolatedDir and maxIsolatedName limit the length of the parts of a default location, because
// STS limits the size of a policy.
const maxIsolatedDir, maxIsolatedName = 100, 100

// ChooseLocation returns requested or, if that is empty, a new, unique directory.
func (k *Keeper) ChooseLocation(ctx context.Context, r *database.Reader, requested string, id entry.Identifier, n *database.Namespace) (string, error) {
	if requested != "" {
		return requested, nil
	}
	dir, err := k.FolderForNewTables(ctx, r, id.Namespace, n)
	name := dirName(id.Name)
	if k.isolates(dir) {
		name = name[:min(len(name), maxIsolatedName)]
	}
	return dir + "/" + name + "-" + uuid.NewString(), err
}

// FolderForNewTables returns the directory in which a namespace's new tables are placed. For an
// isolated namespace without a location property, it falls back to the warehouse if another table's
// credentials would cover the default directory, or if that path is too long.
func (k *Keeper) FolderForNewTables(ctx context.Context, r *database.Reader, name entry.Levels, n *database.Namespace) (string, error) {
	dir := k.defaultDir(name, n)
	if NamespaceLocation(n) != "" || !k.isolates(dir) {
		return dir, nil
	}
	paths := k.addDir(nil, dir, database.ForLocation).paths()
	claims, err := r.ClaimsAbove(ctx, paths...)
	if err == nil { // unlike claimsAbove, keep released claims
		claims, err = k.addUnrecordedClaims(ctx, r, slices.DeleteFunc(claims, isNamespaceClaim), paths)
	}
	if slices.ContainsFunc(claims, keepsOthersOut) || len(dir) > len(k.config.Warehouse)+maxIsolatedDir {
		return k.config.Warehouse, err
	}
	return dir, err
}

// NamespaceLocation returns a namespace's "location" property, or "".
func NamespaceLocation(n *database.Namespace) string {
	return strings.TrimRight(n.Properties["location"], "/")
}

// defaultDir returns a namespace's "location" property, or else its directory in the warehouse.
func (k *Keeper) defaultDir(name entry.Levels, n *database.Namespace) string {
	if dir := NamespaceLocation(n); dir != "" {
		return dir
	}
	var dir strings.Builder
	dir.WriteString(k.config.Warehouse)
	for _, level := range name {
		dir.WriteString("/" + dirName(level))
	}
	return dir.String()
}

// dirName escapes name so that every file system and object store accepts it. Different names can
// map to the same result.
func dirName(name string) string {
	name = strings.ReplaceAll(url.PathEscape(name), "%", "_")
	if strings.HasPrefix(name, ".") {
		name = "_" + name
	}
	// File systems allow 255 bytes, and ChooseLocation appends a UUID.
	return name[:min(len(name), 200)]
}

// CheckLocation returns a fault.Invalid error if location is invalid or not allowed.
func (k *Keeper) CheckLocation(location string) error {
	if err := k.files.CheckLocation(location); err != nil {
		return fault.New(fault.Invalid, "Cannot use location: %w", err)
	}
	return nil
}
