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

// maxIsolatedFolder and maxIsolatedName limit the parts of a default location, because STS limits the size of a policy.
const maxIsolatedFolder, maxIsolatedName = 100, 100

// ChooseLocation returns the location in the request. If it is empty, ChooseLocation returns
// a new folder that was never used before.
func (k *Keeper) ChooseLocation(ctx context.Context, r *database.Reader, requested string, id entry.Identifier, n *database.Namespace) (string, error) {
	if requested != "" {
		return requested, nil
	}
	folder, err := k.FolderForNewTables(ctx, r, id.Namespace, n)
	name := folderName(id.Name)
	if k.isolates(folder) {
		name = name[:min(len(name), maxIsolatedName)]
	}
	return folder + "/" + name + "-" + uuid.NewString(), err
}

// FolderForNewTables returns the location of a namespace. It is the warehouse itself if credentials for another table would
// cover the default folder.
func (k *Keeper) FolderForNewTables(ctx context.Context, r *database.Reader, name entry.Levels, n *database.Namespace) (string, error) {
	folder := k.defaultFolder(name, n)
	if NamespaceLocation(n) != "" || !k.isolates(folder) {
		return folder, nil
	}
	paths := k.addFolder(nil, folder, database.ForLocation).paths()
	claims, err := r.ClaimsAbove(ctx, paths...)
	if err == nil { // unlike claimsAbove, this keeps the released claims
		claims, err = k.addUnrecordedClaims(ctx, r, slices.DeleteFunc(claims, isOfNamespace), paths)
	}
	if slices.ContainsFunc(claims, keepsOthersOut) || len(folder) > len(k.config.Warehouse)+maxIsolatedFolder {
		return k.config.Warehouse, err
	}
	return folder, err
}

// NamespaceLocation returns the property "location" of a namespace, or an empty text.
func NamespaceLocation(n *database.Namespace) string {
	return strings.TrimRight(n.Properties["location"], "/")
}

// defaultFolder returns the property "location" of a namespace, or else its folder in the warehouse.
func (k *Keeper) defaultFolder(name entry.Levels, n *database.Namespace) string {
	if folder := NamespaceLocation(n); folder != "" {
		return folder
	}
	folder := k.config.Warehouse
	for _, level := range name {
		folder += "/" + folderName(level)
	}
	return folder
}

// folderName returns a name that every file system and object store accepts. Different
// names can have the same folder name.
func folderName(name string) string {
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
