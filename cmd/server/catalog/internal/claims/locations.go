package claims

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// maxIsolatedDir and maxIsolatedName limit the parts of a default location, because STS limits the size of a policy.
const maxIsolatedDir, maxIsolatedName = 100, 100

// ChooseLocation returns the location in the request. If it is empty, ChooseLocation returns
// a new folder that was never used before.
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

// FolderForNewTables returns the location of a namespace. It is the warehouse itself if credentials for another table would
// cover the default folder.
func (k *Keeper) FolderForNewTables(ctx context.Context, r *database.Reader, name entry.Levels, n *database.Namespace) (string, error) {
	dir := k.defaultDir(name, n)
	if NamespaceLocation(n) != "" || !k.isolates(dir) {
		return dir, nil
	}
	paths := k.addDir(nil, dir, database.ForLocation).paths()
	claims, err := r.ClaimsAbove(ctx, paths...)
	if err == nil { // unlike claimsAbove, this keeps the released claims
		claims, err = k.addUnrecordedClaims(ctx, r, slices.DeleteFunc(claims, isNamespaceClaim), paths)
	}
	if slices.ContainsFunc(claims, keepsOthersOut) || len(dir) > len(k.config.Warehouse)+maxIsolatedDir {
		return k.config.Warehouse, err
	}
	return dir, err
}

// NamespaceLocation returns the property "location" of a namespace, or an empty text.
func NamespaceLocation(n *database.Namespace) string {
	return strings.TrimRight(n.Properties["location"], "/")
}

// defaultDir returns the property "location" of a namespace, or else its folder in the warehouse.
func (k *Keeper) defaultDir(name entry.Levels, n *database.Namespace) string {
	if dir := NamespaceLocation(n); dir != "" {
		return dir
	}
	dir := k.config.Warehouse
	for _, level := range name {
		dir += "/" + dirName(level)
	}
	return dir
}

// dirName returns a name that every file system and object store accepts. Different
// names can have the same folder name.
func dirName(name string) string {
	name = strings.ReplaceAll(url.PathEscape(name), "%", "_")
	if strings.HasPrefix(name, ".") {
		name = "_" + name
	}
	return name[:min(len(name), 200)] // file systems allow 255 bytes; ChooseLocation appends a UUID
}

// CheckLocation refuses a location outside of the allowed locations.
func (k *Keeper) CheckLocation(location string) error {
	if err := k.files.CheckLocation(location); err != nil {
		return fault.New(fault.Invalid, "Cannot use location: %w", err)
	}
	return nil
}
