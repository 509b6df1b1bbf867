package textfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// Replace is like os.WriteFile, but goes through a temporary file, so that an interrupt or a full
// disk leaves the old content intact. It follows symbolic links and keeps the file's permissions.
func Replace(name string, content []byte) error {
	old, err := os.Stat(name)
	if err != nil || !old.Mode().IsRegular() { // new, or a device such as /dev/null
		return os.WriteFile(name, content, 0o666)
	}
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	if temporary, err := os.Create(fmt.Sprintf("%s.%d.tmp", name, os.Getpid())); err == nil {
		defer os.Remove(temporary.Name())
		_ = temporary.Chmod(old.Mode().Perm()) // some file systems have no permissions
		_, err := temporary.Write(content)
		if err := errors.Join(err, temporary.Close()); err != nil {
			return err
		}
		if os.Rename(temporary.Name(), name) == nil {
			return nil
		}
	}
	return rewrite(name, content) // a container may have only this file mounted
}

// rewrite replaces a file's content in place. It grows the file first, so that a full disk stops it
// before anything is overwritten.
func rewrite(name string, content []byte) (err error) {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o666)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	oldSize, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	newSize := int64(len(content))
	if _, err := file.Write(content[min(oldSize, newSize):]); err != nil {
		return errors.Join(err, file.Truncate(oldSize))
	}
	if _, err := file.WriteAt(content, 0); err != nil {
		return err
	}
	return file.Truncate(newSize)
}
