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

// maxListTime bounds a listing even if it keeps making progress.
const maxListTime = 30 * time.Minute

// HasFiles reports whether there are any files in or below a directory. If ignore is non-nil, it is
// called with each file's path or key, and files for which it returns true are skipped.
func (s *Store) HasFiles(ctx context.Context, location string, ignore func(name string) bool) (found bool, err error) {
	// Hadoop and object store consoles mark directories with keys that end in a slash.
	counts := func(name string) bool {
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
	// The trailing slash makes WalkDir follow a directory that is a symbolic link.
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
