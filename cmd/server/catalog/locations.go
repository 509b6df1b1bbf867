package catalog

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

// chooseLocation returns the location in the request. If it is empty, chooseLocation returns
// a new folder that was never used before.
func (c *Catalog) chooseLocation(ctx context.Context, r *database.Reader, requested string, id entry.Identifier, n *database.Namespace) (string, error) {
	if requested != "" {
		return requested, nil
	}
	folder, err := c.folderForNewTables(ctx, r, id.Namespace, n)
	name := folderName(id.Name)
	if c.isolates(folder) {
		name = name[:min(len(name), maxIsolatedName)]
	}
	return folder + "/" + name + "-" + uuid.NewString(), err
}

// folderForNewTables returns the location of a namespace. It is the warehouse itself if credentials for another table would
// cover the default folder.
func (c *Catalog) folderForNewTables(ctx context.Context, r *database.Reader, name entry.Levels, n *database.Namespace) (string, error) {
	folder := c.defaultFolder(name, n)
	if namespaceLocation(n) != "" || !c.isolates(folder) {
		return folder, nil
	}
	paths := c.addFolder(nil, folder, database.ForLocation).paths()
	claims, err := r.ClaimsAbove(ctx, paths...)
	if err == nil { // unlike claimsAbove, this keeps the released claims
		claims, err = c.addUnrecordedClaims(ctx, r, slices.DeleteFunc(claims, isOfNamespace), paths)
	}
	if slices.ContainsFunc(claims, keepsOthersOut) || len(folder) > len(c.config.Warehouse)+maxIsolatedFolder {
		return c.config.Warehouse, err
	}
	return folder, err
}

func namespaceLocation(n *database.Namespace) string {
	return strings.TrimRight(n.Properties["location"], "/")
}

// defaultFolder returns the property "location" of a namespace, or else its folder in the warehouse.
func (c *Catalog) defaultFolder(name entry.Levels, n *database.Namespace) string {
	if folder := namespaceLocation(n); folder != "" {
		return folder
	}
	folder := c.config.Warehouse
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
	return name[:min(len(name), 200)] // file systems allow 255 bytes; chooseLocation appends a UUID
}

// checkLocation refuses a location outside of Config.Locations.
func (c *Catalog) checkLocation(location string) error {
	if err := c.files.CheckLocation(location); err != nil {
		return fault.New(fault.Invalid, "Cannot use location: %w", err)
	}
	return nil
}
