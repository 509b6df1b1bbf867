package catalog

import (
	"context"
	"errors"
	"io/fs"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/work"
)

// readLoggedTable reads an earlier version of a table from its metadata log, bypassing the cache.
func readLoggedTable(ctx context.Context, history iceio.IO, location string) (*tables.Table, error) {
	file, err := entry.ReadLogged(ctx, history, location)
	if fault.Is(err, fault.NotFound) {
		return nil, missingMetadataError(ctx, location)
	}
	return file.Table, err
}

// contentOf returns the metadata file that an entry points to, from the cache if possible.
func (c *Catalog) contentOf(ctx context.Context, e *database.Entry) (entry.Content, error) {
	key, err := c.cacheKeyOf(ctx, e)
	if err != nil {
		return entry.Content{}, err
	}
	return c.cache.Get(ctx, key, func() (entry.Content, error) { return entry.Read(ctx, c.files, e.Kind, e.MetadataLocation) })
}

// commitBase is like contentOf, but also reserves memory for the new version, which will be about
// the same size.
func (c *Catalog) commitBase(ctx context.Context, e *database.Entry) (entry.Content, error) {
	base, err := c.contentOf(ctx, e)
	if err != nil {
		return entry.Content{}, err
	}
	return base, work.ReserveCommit(ctx, e.ID, base.CopySize())
}

// cacheKeyOf returns the cache key of e's metadata file. Local files are cheap to stat, so their
// key includes a fingerprint, which reveals a missing or modified file.
func (c *Catalog) cacheKeyOf(ctx context.Context, e *database.Entry) (key cacheKey, err error) {
	key = cacheKey{location: e.MetadataLocation, entryID: e.ID, version: e.Version}
	if files.IsLocal(e.MetadataLocation) {
		key.fingerprint, err = c.files.Stat(ctx, e.MetadataLocation)
	}
	return key, storage.StoredFileError(e.MetadataLocation, err)
}

// cacheWritten caches a file that the catalog wrote for e. It needn't be undone on rollback, since
// the location is unique and no entry will point to it.
func (c *Catalog) cacheWritten(ctx context.Context, e *database.Entry, file entry.Content) {
	if key, err := c.cacheKeyOf(ctx, e); err == nil {
		c.cache.Put(key, file)
	}
}

// maxAttempts limits how often an entry is reread because its metadata file was deleted before it
// could be read.
const maxAttempts = 4

// loadContent returns the current metadata of the named table or view in the namespace from the
// request path.
func (c *Catalog) loadContent(ctx context.Context, name string, kind database.Kind) (entry.Identifier, entry.Content, error) {
	missing := ""
	for attempt := 1; ; attempt++ {
		id, e, err := c.loadEntry(ctx, name, kind)
		if err != nil {
			return id, entry.Content{}, err
		}
		if e.MetadataLocation == missing || attempt > maxAttempts {
			return id, entry.Content{}, responseError(missingMetadataError(ctx, missing))
		}
		file, err := c.contentOf(ctx, e)
		if !fault.Is(err, fault.NotFound) {
			return id, file, responseError(err)
		}
		// A commit or purge may have deleted the file after the entry was read.
		missing = e.MetadataLocation
	}
}

// concurrentFiles is the number of metadata files that a request reads or writes in parallel.
const concurrentFiles = 32

// writeFiles writes the changes' pending metadata files, and arranges to delete them if the
// transaction rolls back.
func (c *Catalog) writeFiles(ctx context.Context, tx *database.Tx, changes []change) error {
	mayExist := make([]bool, len(changes))
	err := forEach(len(changes), concurrentFiles, func(i int) error {
		ch := &changes[i]
		if !ch.needsWrite {
			return nil
		}
		ch.needsWrite = false
		err := c.files.Write(ctx, ch.file.MetadataLocation, ch.file.Content.Text())
		// Only these two errors prove that this call didn't write the file.
		mayExist[i] = !errors.Is(err, fs.ErrExist) && !fault.Is(err, fault.Invalid)
		return err
	})
	for i, ch := range changes {
		if mayExist[i] {
			tx.OnRollback(func() { c.deletions.DeleteUnusedFile(ctx, ch.file.MetadataLocation) })
		}
	}
	return err
}
