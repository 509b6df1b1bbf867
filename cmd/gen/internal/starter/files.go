package starter

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// writeFiles writes files by their paths and calls next. After an error it restores the files.
func writeFiles(files map[string][]byte, next func() error) (err error) {
	var created []string
	replaced := map[string][]byte{}
	defer func() {
		if err == nil {
			return
		}
		for name, text := range replaced {
			err = errors.Join(err, os.WriteFile(name, text, 0o644))
		}
		for _, name := range created {
			os.RemoveAll(name)
		}
	}()
	for name, text := range files {
		switch before, err := os.ReadFile(name); {
		case err == nil:
			replaced[name] = before
		case errors.Is(err, fs.ErrNotExist):
			created = append(created, firstMissing(name))
		default:
			return err
		}
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(name, text, 0o644); err != nil {
			return err
		}
	}
	return next()
}

// firstMissing returns the highest folder of a missing file that does not exist, or else the file.
func firstMissing(file string) string {
	for !exists(filepath.Dir(file)) && file != filepath.Dir(file) {
		file = filepath.Dir(file)
	}
	return file
}

func exists(file string) bool {
	_, err := os.Lstat(file)
	return err == nil
}

// relativePath returns the path of target from a folder, with slashes.
func relativePath(folder, target string) (string, error) {
	target, err := filepath.Abs(target)
	if err != nil {
		return "", err
	}
	relative, err := filepath.Rel(folder, target)
	return filepath.ToSlash(relative), err
}
