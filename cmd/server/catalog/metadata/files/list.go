package files

import (
	"context"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/objects"
	"github.com/onceberg/onceberg/internal/metadata/storage"
)

// maxListTime limits a listing that makes progress.
const maxListTime = 30 * time.Minute

// HasFiles reports whether there is a file in a folder or below it. It skips the files for whose path or key ignore returns
// true. ignore is optional.
func (s *Store) HasFiles(ctx context.Context, location string, ignore func(name string) bool) (found bool, err error) {
	counts := func(name string) bool { // Hadoop and the consoles of object stores mark a folder by a key that ends with a slash
		return !strings.HasSuffix(name, "/") && (ignore == nil || !ignore(name))
	}
	dir, err := s.parseAllowed(location)
	switch {
	case err != nil:
	case dir.isLocal():
		found, err = hasLocalFiles(dir.path, counts)
	default:
		found, err = s.hasObjects(ctx, dir, counts)
	}
	if err != nil {
		return false, storage.AccessError("list", location, err)
	}
	return found, nil
}

func hasLocalFiles(dir string, counts func(string) bool) (found bool, err error) {
	// The slash makes WalkDir follow a folder that is a link.
	err = filepath.WalkDir(dir+"/", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && counts(name) {
			found = true
			return fs.SkipAll
		}
		if storage.IsMissing(err) {
			return nil
		}
		return err
	})
	return found, err
}

func (s *Store) hasObjects(ctx context.Context, dir parsedLocation, counts func(string) bool) (bool, error) {
	prefix := strings.TrimRight(dir.key(), "/")
	if prefix != "" {
		prefix += "/"
	}
	connect := s.connector(ctx, dir.bucket)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(objects.StallTimeout, func() { cancel(objects.ErrStalled) })
	defer stall.Stop()
	return objects.CallWithin(ctx, maxListTime, func(ctx context.Context) (bool, error) {
		b, err := connect()
		if err != nil {
			return false, err
		}
		return b.hasObjects(ctx, prefix, func(name string) bool {
			stall.Reset(objects.StallTimeout)
			return counts(name)
		})
	})
}
