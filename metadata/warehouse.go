package metadata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	goruntime "runtime"
	"slices"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/rollback"
	"github.com/onceberg/onceberg/runtime"
)

// maxLocationBytes lets a catalog store each location in an indexed column.
const maxLocationBytes = 1024

// Warehouse reads and writes the metadata files of a catalog in local folders. Clients can choose locations, so it
// refuses each location outside of these folders with a 400, and follows no symbolic link out of them.
// A handler returns its errors unchanged. A Warehouse is safe for concurrent use.
//
// For an object store, use [NewReader] and [WriteError] instead.
type Warehouse struct {
	*Reader
	folders, excluded []string // absolute paths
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
	w := &Warehouse{folders: paths[:len(folders)], excluded: paths[len(folders):]}
	w.Reader = NewReader(w.openLocation)
	return w, nil
}

// Location returns the location of the folder for new tables and views.
func (w *Warehouse) Location() string { return "file://" + w.folders[0] }

// NewLocation returns the default location for [CreateTable] or [CreateView]. It does not contain the name, which can change.
func (w *Warehouse) NewLocation() string { return w.Location() + "/" + uuid.NewString() }

// ParseTable is like [Reader.ParseTable]. It also refuses a table whose own location is outside of the folders.
func (w *Warehouse) ParseTable(ctx context.Context, fileLocation string) (*Table, error) {
	table, err := w.Reader.ParseTable(ctx, fileLocation)
	if err != nil {
		return nil, err
	}
	if _, _, err := w.locate(table.Location()); err != nil {
		return nil, err
	}
	return table, nil
}

// ParseView is like [Reader.ParseView]. It also refuses a view whose own location is outside of the folders.
func (w *Warehouse) ParseView(ctx context.Context, fileLocation string) (*View, error) {
	view, err := w.Reader.ParseView(ctx, fileLocation)
	if err != nil {
		return nil, err
	}
	if _, _, err := w.locate(view.Location()); err != nil {
		return nil, err
	}
	return view, nil
}

// Write writes a new metadata file, and syncs it to the disk. Call it before you store the file's location in your database.
// It never replaces a file. In transactional mode, it deletes the file if the request is rolled back.
//
// Write also creates the folders in which clients write the files of the table. The umask decides which users can
// write there. A staged table has no file yet, and gets only these folders.
func (w *Warehouse) Write(ctx context.Context, file *File) error {
	err := w.change(file.Location(), func(root *os.Root, name string) error {
		return cmp.Or(root.MkdirAll(name+"/metadata", 0o777), root.MkdirAll(name+"/data", 0o777))
	})
	location := file.FileLocation() // the function for the rollback must not keep the metadata in memory
	if err != nil || location == "" {
		return err
	}
	return w.change(location, func(root *os.Root, name string) error {
		if err := root.MkdirAll(filepath.Dir(name), 0o777); err != nil { // a property can name another folder
			return err
		}
		out, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}
		rollback.OnRollback(ctx, func() { _ = w.access(location, (*os.Root).Remove) })
		_, err = out.Write(file.Content())
		// After a power failure, the database must not name a file that is missing or empty.
		return errors.Join(err, out.Sync(), out.Close(), syncFolders(root, name))
	})
}

// locate returns the innermost folder that contains a location, and the path within that folder. The error is a 400.
func (w *Warehouse) locate(location string) (folder, name string, _ error) {
	path := strings.TrimPrefix(strings.TrimPrefix(location, "file://"), "file:")
	for _, candidate := range w.folders {
		relative, err := filepath.Rel(candidate, path)
		if err == nil && filepath.IsLocal(relative) && relative != "." && len(candidate) > len(folder) {
			folder, name = candidate, relative
		}
	}
	isExcluded := slices.ContainsFunc(w.excluded, func(start string) bool { // some file systems ignore the case
		return strings.HasPrefix(strings.ToLower(filepath.Clean(path)), strings.ToLower(start))
	})
	if folder == "" || isExcluded || len(location) > maxLocationBytes || strings.Contains(location, "\x00") || !utf8.ValidString(location) {
		return "", "", runtime.Errorf(http.StatusBadRequest, "", "A location must be below %s: %.200q", strings.Join(w.folders, " or "), location)
	}
	return folder, name, nil
}

// access calls use with the folder of a location. An os.Root follows no symbolic link out of its folder.
func (w *Warehouse) access(location string, use func(root *os.Root, name string) error) error {
	folder, name, err := w.locate(location)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(folder)
	if err != nil {
		return err
	}
	defer root.Close()
	return use(root, name)
}

// change is access for a write. It creates the folder if it is missing, and converts errors to responses.
func (w *Warehouse) change(location string, use func(root *os.Root, name string) error) error {
	folder, _, err := w.locate(location)
	if err == nil {
		err = cmp.Or(os.MkdirAll(folder, 0o777), w.access(location, use))
	}
	return WriteError(location, err)
}

func (w *Warehouse) openLocation(_ context.Context, location string) (file fs.File, err error) {
	err = w.access(location, func(root *os.Root, name string) error {
		file, err = root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe would block
		return err
	})
	return file, err
}

// syncFolders writes the folders above a file to the disk.
func syncFolders(root *os.Root, name string) error {
	for name != "." && goruntime.GOOS != "windows" { // Windows cannot sync a folder
		name = filepath.Dir(name)
		folder, err := root.Open(name)
		if err != nil {
			return err
		}
		if err := errors.Join(folder.Sync(), folder.Close()); err != nil {
			return err
		}
	}
	return nil
}
