package catalog

import (
	"context"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
)

// RecordFolders adds the claims for tables, views and namespaces that an earlier release has written. With Config.Credentials,
// it reads the metadata file of each such table and view once, and checks its folders like [Catalog.CheckFolders]. The call is
// optional, because [Catalog.RunDeletions] does the same in the background. Several servers may run it at the same time.
//
// If the storage is unavailable or refuses access, RecordFolders leaves the remaining files to RunDeletions.
func (c *Catalog) RecordFolders(ctx context.Context) error { return c.claims.RecordFolders(ctx) }

// RefusedFolder is a folder that the metadata of a table or view names, and that its credentials do not cover.
type RefusedFolder struct {
	// Owner is the name of the table or view, such as "sales.orders".
	Owner string
	// Location is the folder as the metadata spells it.
	Location string
	// Reason is a text for an administrator. It can name other tables.
	Reason string
}

// CheckFolders gives tables and views the folders that they have named under an earlier release, such as write.data.path. It
// returns the folders that it refuses, because they may have the files of others. Unlike [Catalog.RecordFolders], it checks
// refused folders again. If the storage fails for a folder, it checks the others, and then returns that error.
func (c *Catalog) CheckFolders(ctx context.Context) (refused []RefusedFolder, err error) {
	found, err := c.claims.CheckFolders(ctx)
	for _, dir := range found {
		refused = append(refused, RefusedFolder(dir))
	}
	return refused, err
}

// ReleaseClaim ends a claim of a staged or dropped table, or on an earlier folder, and returns it. The argument is the ID of the
// claim, or a folder with only one such claim. ReleaseClaim deletes no file and checks no right: it is for administrators.
//
// The folder stays reserved for the table's namespace until the last credentials for it have expired. A second call ends that too.
func (c *Catalog) ReleaseClaim(ctx context.Context, idOrDir string) (claim database.Claim, err error) {
	return c.claims.ReleaseClaim(ctx, idOrDir)
}
