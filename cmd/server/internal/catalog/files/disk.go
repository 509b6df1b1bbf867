package files

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/internal/metadata/storage"
)

// disk is the backend for local files. Its system calls can't be interrupted.
type disk struct{}

// open opens only regular files: a pipe could block, and a device could be endless.
func (disk) open(_ context.Context, file parsedLocation) (iceio.File, error) {
	if info, err := os.Stat(file.path); err == nil && !info.Mode().IsRegular() {
		return nil, storage.ErrNotAFile
	}
	return os.Open(file.path)
}

func (disk) stat(_ context.Context, file parsedLocation) (fs.FileInfo, error) {
	return os.Stat(file.path)
}

func (disk) remove(_ context.Context, file parsedLocation) error {
	// os.Remove would delete an empty directory.
	if info, err := os.Lstat(file.path); err == nil && info.IsDir() {
		return storage.ErrNotAFile
	}
	return os.Remove(file.path)
}

// create writes a temporary file and hard-links it into place, which is atomic and fails if the
// path exists.
func (disk) create(_ context.Context, location parsedLocation, text []byte) (err error) {
	path := location.path
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	file, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*.tmp")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.Remove(file.Name())) }()
	_, err = file.Write(text)
	if err == nil {
		err = file.Chmod(0o644) // engines may run as other users
	}
	if err == nil {
		err = file.Sync()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	if err := os.Link(file.Name(), path); err != nil {
		return err
	}
	parent, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(parent.Sync(), parent.Close()) // makes the new name durable
}
