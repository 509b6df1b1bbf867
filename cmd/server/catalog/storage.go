package catalog

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"time"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/fault"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/tables"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/views"
)

// readTable reads a metadata file. Unlike tables.ParseFile, it does not check the text.
func (c *Catalog) readTable(ctx context.Context, location string) (*tables.Table, error) {
	text, err := c.files.Read(ctx, location)
	if err != nil {
		return nil, err
	}
	return &tables.Table{MetadataLocation: location, Metadata: text}, nil
}

// readView reads a metadata file. Unlike views.ParseFile, it does not check the text.
func (c *Catalog) readView(ctx context.Context, location string) (*views.View, error) {
	text, err := c.files.Read(ctx, location)
	if err != nil {
		return nil, err
	}
	return &views.View{MetadataLocation: location, Metadata: text}, nil
}

// writeFile writes a metadata file, and deletes it if the transaction is rolled back.
func (c *Catalog) writeFile(ctx context.Context, tx *database.Tx, location string, text []byte) error {
	err := c.files.Write(ctx, location, text)
	if !errors.Is(err, fs.ErrExist) && !fault.Is(err, fault.Invalid) { // in these cases the file was not written
		tx.OnRollback(func() { c.deleteUnusedFile(ctx, location) })
	}
	return err
}

// deleteUnusedFile deletes a metadata file that no entry points to. It also works after the request
// has ended. If it fails, the file stays and does no harm.
func (c *Catalog) deleteUnusedFile(ctx context.Context, location string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	if err := c.files.Delete(ctx, location); err != nil {
		c.config.Logger.WarnContext(ctx, "an unused metadata file could not be deleted", slog.Any("cause", err))
	}
}
