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

	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/internal/rollback"
)

// Warehouse reads and writes the metadata files of a catalog, in local folders ([OpenWarehouse]) or in an object store ([OpenBucket]).
// Clients can choose locations, so it refuses each location outside of its folders with a 400, and follows no symbolic link out of them.
// A handler returns its errors unchanged. A Warehouse is safe for concurrent use.
type Warehouse struct {
	*Reader
	// areas has the folders that clients may use. New tables and views are in the first.
	areas []storageArea
}

// storageArea is a folder on a disk or in a bucket. A name is a path within that folder.
type storageArea interface {
	location() string
	// nameOf returns the name for a location below the folder, and "" for other locations.
	nameOf(location string) string
	// checkName returns the reason why clients may not use a name, or nil.
	checkName(name string) error
	cacheRule(name string) cacheRule
	open(ctx context.Context, name string) (fs.File, error)
	// prepareTable lets clients write files in the folder of a table.
	prepareTable(name string) error
	// create writes a file unless it exists. isNew means that nobody has used this name before.
	// mayDelete is true, also with an error, if a file of this name can only be the result of this call.
	create(ctx context.Context, name string, content []byte, isNew bool) (mayDelete bool, err error)
	// discard deletes a file that no table uses, and logs a failure.
	discard(ctx context.Context, name string)
}

func newWarehouse(areas []storageArea) *Warehouse {
	w := &Warehouse{areas: areas}
	w.Reader = NewReader(w.openLocation)
	w.Reader.ruleOf = w.cacheRuleOf
	w.Reader.isWarehouse = true
	return w
}

// OpenWarehouse returns a warehouse in which clients may use the locations below folders. New tables and views are in the first
// folder, which OpenWarehouse creates. Paths that begin with one of excluded are refused. Use that for a database
// of SQLite in one of the folders.
func OpenWarehouse(folders []string, excluded ...string) (*Warehouse, error) {
	if len(folders) == 0 {
		return nil, errors.New("open a warehouse: it needs at least one folder")
	}
	paths := slices.Concat(folders, excluded)
	for i, path := range paths {
		var err error
		if paths[i], err = filepath.Abs(path); err != nil {
			return nil, fmt.Errorf("open a warehouse with the path %s: %w", path, err)
		}
	}
	if err := os.MkdirAll(paths[0], 0o777); err != nil {
		return nil, fmt.Errorf("open a warehouse: %w", err)
	}
	var areas []storageArea
	for _, path := range paths[:len(folders)] {
		areas = append(areas, diskFolder{path: path, excluded: paths[len(folders):]})
	}
	return newWarehouse(areas), nil
}

// ParseTable is like [Reader.ParseTable]. It also refuses a table whose own location is outside of the warehouse.
func (w *Warehouse) ParseTable(ctx context.Context, fileLocation string) (*Table, error) {
	table, err := w.Reader.ParseTable(ctx, fileLocation)
	if err != nil {
		return nil, err
	}
	if _, _, err := w.locateFolder(table.Location()); err != nil {
		return nil, err
	}
	return table, nil
}

// ParseView is like [Reader.ParseView]. It also refuses a view whose own location is outside of the warehouse.
func (w *Warehouse) ParseView(ctx context.Context, fileLocation string) (*View, error) {
	view, err := w.Reader.ParseView(ctx, fileLocation)
	if err != nil {
		return nil, err
	}
	if _, _, err := w.locateFolder(view.Location()); err != nil {
		return nil, err
	}
	return view, nil
}

// Write writes a new metadata file. Call it before you store the file's location in your database.
// It never replaces a file.
//
// After a success, the file stays, even if the request is rolled back. A statement beside the request's transaction may
// have stored the location, and that table could never be loaded without its file. If Write fails, the rollback of the
// request deletes the data that Write may have left.
//
// In a local folder, Write syncs the file to the disk. It also creates the folders in which clients write the files of the table.
// The umask decides which users can write there. A staged table has no file yet, and gets only these folders.
func (w *Warehouse) Write(ctx context.Context, file *File) error {
	area, name, err := w.locateFolder(file.Location())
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
	mayDelete, err := area.create(ctx, name, file.Content(), file.beginWrite())
	if err != nil && mayDelete {
		rollback.OnRollback(ctx, func() {
			if !file.isWrittenAgain() { // a second Write may have succeeded
				area.discard(context.WithoutCancel(ctx), name) // the end of the context may have caused the rollback
			}
		})
	}
	return WriteError(location, err)
}

// logIfNotDeleted logs the error of a deletion. The file then stays, and no table uses it.
func logIfNotDeleted(ctx context.Context, area storageArea, name string, err error) {
	if err != nil && !storage.IsMissing(err) {
		slog.WarnContext(ctx, "an unused metadata file could not be deleted",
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
