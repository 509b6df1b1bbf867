package files

import (
	"context"
	"io/fs"
	"path/filepath"
	"strings"
)

// HasFiles reports whether there is a file in a folder or below it.
func (s *Store) HasFiles(ctx context.Context, location string) (found bool, err error) {
	folder, err := s.parseAllowed(location)
	switch {
	case err != nil:
	case folder.isLocal():
		found, err = hasLocalFiles(folder.path)
	default:
		found, err = s.hasObjects(ctx, folder)
	}
	if err != nil {
		return false, storageError("list", location, err)
	}
	return found, nil
}

func hasLocalFiles(folder string) (found bool, err error) {
	// The slash makes WalkDir follow a folder that is a link.
	err = filepath.WalkDir(folder+"/", func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			found = true
			return fs.SkipAll
		}
		if isMissing(err) {
			return nil
		}
		return err
	})
	return found, err
}

func (s *Store) hasObjects(ctx context.Context, folder parsedLocation) (bool, error) {
	prefix := strings.TrimRight(folder.key(), "/")
	if prefix != "" {
		prefix += "/"
	}
	connect := s.connector(ctx, folder.bucket)
	return callWithin(ctx, stallTimeout, func(ctx context.Context) (bool, error) {
		b, err := connect()
		if err != nil {
			return false, err
		}
		return b.hasObjects(ctx, prefix)
	})
}
