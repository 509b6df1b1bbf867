package metadata

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/onceberg/onceberg/internal/database/rollback"
	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/runtime"
)

// Warehouse reads and writes a catalog's metadata files in local directories ([OpenWarehouse]) or
// an object store ([OpenBucket]). Because clients can choose locations, it rejects any location
// outside its directories with a 400 and doesn't follow symlinks out of them. Handlers should
// return its errors unchanged. A Warehouse is safe for concurrent use.
type Warehouse struct {
	*Reader
	// areas lists the directories that clients may use. New tables and views go in the first.
	areas []storageArea
}

// storageArea is a directory on disk or in a bucket. Names are paths relative to that directory.
type storageArea interface {
	location() string
	// nameOf returns the name for a location under the directory, or "" for any other location.
	nameOf(location string) string
	// checkName returns the reason that clients may not use name, or nil.
	checkName(name string) error
	cacheRule(name string) cacheRule
	open(ctx context.Context, name string) (fs.File, error)
	// prepareTable makes a table's directory ready for clients to write files to.
	prepareTable(name string) error
	// create writes a file unless it already exists. isNew means that the name has never been used.
	// mayDelete is true, even on error, if a file with this name can only have come from this call.
	create(ctx context.Context, name string, content []byte, isNew bool) (mayDelete bool, err error)
	// discard deletes a file that no table references, and logs any failure.
	discard(ctx context.Context, name string)
}

func newWarehouse(areas []storageArea) *Warehouse {
	w := &Warehouse{areas: areas}
	w.Reader = NewReader(w.openLocation)
	w.Reader.ruleOf = w.cacheRuleOf
	w.Reader.isWarehouse = true
	return w
}

// OpenWarehouse returns a warehouse in which clients may use any location under the given
// directories. New tables and views go in the first directory, which OpenWarehouse creates. Paths
// starting with a prefix in excluded are rejected; use this to protect a SQLite database inside one
// of the directories.
func OpenWarehouse(dirs []string, excluded ...string) (*Warehouse, error) {
	if len(dirs) == 0 {
		return nil, errors.New("open warehouse: at least one directory is required")
	}
	paths := slices.Concat(dirs, excluded)
	for i, path := range paths {
		var err error
		if paths[i], err = filepath.Abs(path); err != nil {
			return nil, fmt.Errorf("open warehouse at %s: %w", path, err)
		}
	}
	if err := os.MkdirAll(paths[0], 0o777); err != nil {
		return nil, fmt.Errorf("open warehouse: %w", err)
	}
	var areas []storageArea
	for _, path := range paths[:len(dirs)] {
		areas = append(areas, diskDir{path: path, excluded: paths[len(dirs):]})
	}
	return newWarehouse(areas), nil
}

// ParseTable is like [Reader.ParseTable], but also rejects a table whose base location is outside
// the warehouse.
func (w *Warehouse) ParseTable(ctx context.Context, fileLocation string) (*Table, error) {
	table, err := w.Reader.ParseTable(ctx, fileLocation)
	if err != nil {
		return nil, err
	}
	if _, _, err := w.locateDir(table.Location()); err != nil {
		return nil, err
	}
	return table, nil
}

// ParseView is like [Reader.ParseView], but also rejects a view whose base location is outside the
// warehouse.
func (w *Warehouse) ParseView(ctx context.Context, fileLocation string) (*View, error) {
	view, err := w.Reader.ParseView(ctx, fileLocation)
	if err != nil {
		return nil, err
	}
	if _, _, err := w.locateDir(view.Location()); err != nil {
		return nil, err
	}
	return view, nil
}

// Write writes a new metadata file, and never overwrites an existing one. Call it before storing
// the file's location in your database.
//
// Once written, the file is kept even if the request rolls back, because a statement outside the
// request's transaction may have stored its location, and that table could never be loaded without
// it. If Write fails, rolling back the request deletes any data it left behind.
//
// In a local directory, Write syncs the file to disk and creates the directories that clients write
// the table's files to, with permissions determined by the umask. For a staged table, which has no
// file yet, it only creates the directories.
func (w *Warehouse) Write(ctx context.Context, file *File) error {
	area, name, err := w.locateDir(file.Location())
	if err != nil {
		return err
	}
	if err := area.prepareTable(name); err != nil {
		return WriteError(file.Location(), err)
	}

	location := file.FileLocation()
	if location == "" {
		return nil
	}
	area, name, err = w.locate(location)
	if err != nil {
		return err
	}
	runtime.WroteMetadata(ctx, location, file.text) // it has no effect unless the request succeeds
	mayDelete, err := area.create(ctx, name, file.Content(), file.beginWrite())
	if err != nil && mayDelete {
		rollback.OnRollback(ctx, func() {
			if !file.isWrittenAgain() { // a second Write may have succeeded
				// Cancellation may have caused the rollback.
				area.discard(context.WithoutCancel(ctx), name)
			}
		})
	}
	return WriteError(location, err)
}

// logIfNotDeleted logs a failed deletion, which leaves an orphaned file behind.
func logIfNotDeleted(ctx context.Context, area storageArea, name string, err error) {
	if err != nil && !storage.IsMissing(err) {
		slog.WarnContext(ctx, "failed to delete an unused metadata file",
			slog.String("location", area.location()+"/"+name), slog.Any("cause", err))
	}
}

func (w *Warehouse) openLocation(ctx context.Context, location string) (fs.File, error) {
	area, name, err := w.locate(location)
	if err != nil {
		return nil, err
	}
	return area.open(ctx, name)
}

func (w *Warehouse) cacheRuleOf(location string) cacheRule {
	area, name, err := w.locate(location)
	if err != nil {
		return cacheNever // openLocation reports the error
	}
	return area.cacheRule(name)
}
