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
	"strings"
	"syscall"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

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
	return w, os.MkdirAll(w.folders[0], 0o777)
}

// root returns the location of the folder for new tables and views.
func (w *warehouse) root() string { return "file://" + w.folders[0] }

// newLocation returns the location for a new table or view. It does not contain the name, which can change.
func (w *warehouse) newLocation() string { return w.root() + "/" + uuid.NewString() }

// locate returns the innermost folder that contains a location, and the path within that folder. It refuses the files of
// the database, and locations outside of the folders.
func (w *warehouse) locate(location string) (folder, name string, _ error) {
	path := strings.TrimPrefix(strings.TrimPrefix(location, "file://"), "file:")
	for _, candidate := range w.folders {
		relative, err := filepath.Rel(candidate, path)
		if err == nil && filepath.IsLocal(relative) && relative != "." && len(candidate) > len(folder) {
			folder, name = candidate, relative
		}
	}
	isDatabase := strings.HasPrefix(strings.ToLower(filepath.Clean(path)), strings.ToLower(filepath.Join(w.folders[0], sqliteFile)))
	if folder == "" || isDatabase || checkName(location) != nil {
		return "", "", runtime.Errorf(http.StatusBadRequest, "", "A location must be below %s: %.200q", strings.Join(w.folders, " or "), location)
	}
	return folder, name, nil
}

// access calls use with the folder of a location. An os.Root follows no symbolic link out of its folder.
func (w *warehouse) access(location string, use func(root *os.Root, name string) error) error {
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
func (w *warehouse) change(location string, use func(root *os.Root, name string) error) error {
	folder, _, err := w.locate(location)
	if err == nil {
		err = cmp.Or(os.MkdirAll(folder, 0o777), w.access(location, use))
	}
	return metadata.WriteError(location, err)
}

// open opens a file for the server's metadata.Reader.
func (w *warehouse) open(_ context.Context, location string) (file fs.File, err error) {
	err = w.access(location, func(root *os.Root, name string) error {
		file, err = root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe would block
		return err
	})
	return file, err
}

// createFolders creates the folders in which clients write the files of a table. The umask decides which users can write there.
func (w *warehouse) createFolders(location string) error {
	return w.change(location, func(root *os.Root, name string) error {
		return cmp.Or(root.MkdirAll(name+"/metadata", 0o777), root.MkdirAll(name+"/data", 0o777))
	})
}

// write writes a new metadata file. If the request's transaction is rolled back, the file is deleted.
func (w *warehouse) write(ctx context.Context, file *metadata.File) error {
	if err := w.createFolders(file.Location()); err != nil {
		return err
	}
	location := file.FileLocation() // the function for the rollback must not keep the metadata in memory
	return w.change(location, func(root *os.Root, name string) error {
		if err := root.MkdirAll(filepath.Dir(name), 0o777); err != nil { // a property can name another folder
			return err
		}
		out, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}
		sqlstore.OnRollback(ctx, func() { _ = w.access(location, (*os.Root).Remove) })
		_, err = out.Write(file.Content())
		// After a power failure, the database must not name a file that is missing or empty.
		return errors.Join(err, out.Sync(), out.Close(), syncFolders(root, name))
	})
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
