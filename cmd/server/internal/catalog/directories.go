package catalog

import (
	"context"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
)

// RefusedFolder is a directory that appears in the metadata of a table or view, but that its
// credentials don't cover.
type RefusedFolder struct {
	// Owner is the name of the table or view, such as "sales.orders".
	Owner string
	// Location is the directory as spelled in the metadata.
	Location string
	// Reason is an explanation for an administrator. It may name other tables.
	Reason string
}

// CheckFolders grants tables and views the directories that they named under an earlier release,
// such as write.data.path. It returns the directories that it refused because they may contain
// other tables' files. Unlike [Catalog.RunDeletions], it rechecks directories that were refused
// before. If the storage fails for one directory, it checks the rest and then returns that error.
func (c *Catalog) CheckFolders(ctx context.Context) (refused []RefusedFolder, err error) {
	found, err := c.claims.CheckFolders(ctx)
	for _, dir := range found {
		refused = append(refused, RefusedFolder(dir))
	}
	return refused, err
}

// ReleaseClaim ends a claim held by a staged or dropped table, or a claim on an earlier directory,
// and returns it. The argument is either the claim's ID or a directory that has exactly one such
// claim. ReleaseClaim is meant for administrators: it checks no permissions and deletes no files.
//
// The directory stays reserved for the table's namespace until the last credentials for it have
// expired. A second call ends that reservation too.
func (c *Catalog) ReleaseClaim(ctx context.Context, idOrDir string) (claim database.Claim, err error) {
	return c.claims.ReleaseClaim(ctx, idOrDir)
}
