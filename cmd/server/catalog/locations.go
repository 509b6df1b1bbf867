package catalog

import (
	"net/url"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// chooseLocation returns the location in the request. If it is empty, chooseLocation returns
// a new folder that was never used before.
func (c *Catalog) chooseLocation(requested string, id identifier, n *database.Namespace) string {
	if requested != "" {
		return requested
	}
	if namespaceLocation(n) == "" && c.isolates(c.config.Warehouse) {
		// A principal could get credentials for the folder of a namespace before it has tables.
		// The name is short, because STS limits the size of a policy.
		name := folderName(id.String())
		return c.config.Warehouse + "/" + name[:min(len(name), 100)] + "-" + uuid.NewString()
	}
	return c.defaultFolder(id.namespace, n) + "/" + folderName(id.name) + "-" + uuid.NewString()
}

func namespaceLocation(n *database.Namespace) string {
	return strings.TrimRight(n.Properties["location"], "/")
}

// defaultFolder returns the folder for tables and views that are created without a location.
func (c *Catalog) defaultFolder(name levels, n *database.Namespace) string {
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
