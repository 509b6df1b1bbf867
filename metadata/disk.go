package metadata

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
)

// diskDir is a [storageArea] on a local disk. Its paths are absolute.
type diskDir struct {
	path     string
	excluded []string
}

func (d diskDir) location() string { return "file://" + d.path }

func (d diskDir) nameOf(location string) string {
	path := strings.TrimPrefix(strings.TrimPrefix(location, "file://"), "file:")
	name, err := filepath.Rel(d.path, path)
	if err != nil || !filepath.IsLocal(name) || name == "." {
		return ""
	}
	return filepath.ToSlash(name)
}

func (d diskDir) checkName(name string) error {
	path := strings.ToLower(filepath.Join(d.path, name)) // some file systems ignore the case
	for _, start := range d.excluded {
		if strings.HasPrefix(path, strings.ToLower(start)) {
			return errors.New("must not name a file of the server")
		}
	}
	return nil
}

func (diskDir) cacheRule(string) cacheRule { return cacheWhileUnchanged }

func (d diskDir) open(_ context.Context, name string) (file fs.File, err error) {
	err = d.withRoot(func(root *os.Root) error {
		file, err = root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe would block
		return err
	})
	return file, err
}

func (d diskDir) prepareTable(name string) error {
	return d.withWritableRoot(func(root *os.Root) error {
		return cmp.Or(root.MkdirAll(name+"/metadata", 0o777), root.MkdirAll(name+"/data", 0o777))
	})
}

func (d diskDir) create(_ context.Context, name string, content []byte, _ bool) (isCreated bool, err error) {
	err = d.withWritableRoot(func(root *os.Root) error {
		if err := root.MkdirAll(filepath.Dir(name), 0o777); err != nil { // a property can name another folder
			return err
		}
		out, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}
		isCreated = true
		_, err = out.Write(content)
		// After a power failure, the database must not name a file that is missing or empty.
		return errors.Join(err, out.Sync(), out.Close(), syncDirs(root, name))
	})
	return isCreated, err
}

func (d diskDir) discard(ctx context.Context, name string) {
	err := d.withRoot(func(root *os.Root) error { return root.Remove(name) })
	logIfNotDeleted(ctx, d, name, err)
}

// withRoot calls use with the folder. An os.Root follows no symbolic link out of its folder.
func (d diskDir) withRoot(use func(*os.Root) error) error {
	root, err := os.OpenRoot(d.path)
	if err != nil {
		return err
	}
	defer root.Close()
	return use(root)
}

// withWritableRoot is access for a write. It creates the folder if it is missing.
func (d diskDir) withWritableRoot(use func(*os.Root) error) error {
	if err := os.MkdirAll(d.path, 0o777); err != nil {
		return err
	}
	return d.withRoot(use)
}

// syncDirs writes the folders above a file to the disk.
func syncDirs(root *os.Root, name string) error {
	for name != "." && runtime.GOOS != "windows" { // Windows cannot sync a folder
		name = filepath.Dir(name)
		dir, err := root.Open(name)
		if err != nil {
			return err
		}
		if err := errors.Join(dir.Sync(), dir.Close()); err != nil {
			return err
		}
	}
	return nil
}
