package main

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	goruntime "runtime"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// maxFileBytes limits the size of a file that a client registers.
const maxFileBytes = 256 << 20

// warehouse has all access to the files of tables and views. Replace it to use an object store.
type warehouse struct {
	// folders has the absolute paths in which clients may choose locations. The first folder is for
	// new tables and the SQLite database.
	folders []string
}

func openWarehouse(folders []string) (*warehouse, error) {
	w := &warehouse{}
	for _, folder := range folders {
		absolute, err := filepath.Abs(folder)
		if err != nil {
			return nil, err
		}
		w.folders = append(w.folders, absolute)
	}
	return w, os.MkdirAll(w.folders[0], 0o755)
}

// root returns the location of the folder for new tables and views.
func (w *warehouse) root() string { return "file://" + w.folders[0] }

// newLocation returns the location for a new table or view. It does not contain the name, which can change.
func (w *warehouse) newLocation() string { return w.root() + "/" + uuid.NewString() }

// pathOf returns the path of a location in the file system.
func pathOf(location string) string {
	return filepath.Clean(strings.TrimPrefix(strings.TrimPrefix(location, "file://"), "file:"))
}

// checkLocation refuses the files of the database, and locations outside of the folders.
func (w *warehouse) checkLocation(location string) error {
	isDatabase := strings.HasPrefix(strings.ToLower(pathOf(location)), strings.ToLower(filepath.Join(w.folders[0], sqliteFile)))
	if isDatabase || checkName(location) != nil || !slices.ContainsFunc(w.folders, func(folder string) bool {
		relative, err := filepath.Rel(folder, pathOf(location))
		return err == nil && filepath.IsLocal(relative) && relative != "."
	}) {
		return runtime.Errorf(http.StatusBadRequest, "", "A location must be below %s: %.200q", strings.Join(w.folders, " or "), location)
	}
	return nil
}

// createFolders creates the folders in which clients write the files of a table.
func (w *warehouse) createFolders(location string) error {
	if err := w.checkLocation(location); err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(pathOf(location+"/metadata"), 0o755), os.MkdirAll(pathOf(location+"/data"), 0o755))
}

// fileVersion changes if a file is replaced.
type fileVersion struct{ size, modified int64 }

func (w *warehouse) stat(location string) (fileVersion, error) {
	info, err := os.Stat(pathOf(location))
	if err != nil {
		return fileVersion{}, err
	}
	return fileVersion{info.Size(), info.ModTime().UnixNano()}, nil
}

func (w *warehouse) read(location string) ([]byte, error) { return os.ReadFile(pathOf(location)) }

// readForClient reads a metadata file that a request names.
func (w *warehouse) readForClient(location string) ([]byte, error) {
	if err := w.checkLocation(location); err != nil {
		return nil, err
	}
	if info, err := os.Stat(pathOf(location)); err != nil {
		return nil, missingAs404(location, err)
	} else if !info.Mode().IsRegular() || info.Size() > maxFileBytes {
		return nil, runtime.Errorf(http.StatusBadRequest, "", "Expected a file of at most %d bytes: %s", maxFileBytes, location)
	}
	return w.read(location)
}

// missingAs404 converts the error for a missing file. Commits to tables don't use it, because
// clients delete their files after a 4xx.
func missingAs404(location string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return runtime.Errorf(http.StatusNotFound, "", "Failed to open input stream for file: %s", location)
	}
	return err
}

// write writes a new metadata file. If the request's transaction is rolled back, the file is deleted.
func (w *warehouse) write(ctx context.Context, file *metadata.File) error {
	if err := cmp.Or(w.createFolders(file.Location()), w.checkLocation(file.FileLocation())); err != nil {
		return err
	}
	name := pathOf(file.FileLocation())
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil { // a property can name another folder
		return err
	}
	out, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	sqlstore.OnRollback(ctx, func() { os.Remove(name) })
	_, err = out.Write(file.Content())
	// After a power failure, the database must not name a file that is missing or empty.
	return errors.Join(err, out.Sync(), out.Close(), w.syncFolders(name))
}

// syncFolders writes the folders above a file to the disk, up to a folder of the warehouse.
func (w *warehouse) syncFolders(name string) error {
	for !slices.Contains(w.folders, name) && goruntime.GOOS != "windows" { // Windows cannot sync a folder
		name = filepath.Dir(name)
		folder, err := os.Open(name)
		if err != nil {
			return err
		}
		if err := errors.Join(folder.Sync(), folder.Close()); err != nil {
			return err
		}
	}
	return nil
}
