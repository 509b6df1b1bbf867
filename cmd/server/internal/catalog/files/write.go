package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/internal/metadata/storage"
)

// Write creates a metadata file, compressing it if the name calls for that, as in
// "t.gz.metadata.json". If the file exists, Write leaves it unchanged and returns [fs.ErrExist].
// Other errors have kind [fault.Invalid] (for an invalid location), [fault.Unavailable] or
// [fault.Denied]. On a local disk, readers never see a partial file.
//
// An existing object with identical content isn't an error, because that is what a retry finds
// after a lost response.
func (s *Store) Write(ctx context.Context, location string, text []byte) error {
	backend, file, err := s.storageOf(ctx, location)
	if err != nil {
		return storage.WriteError(location, err)
	}
	return storage.WriteError(location, backend.create(ctx, file, compression.Compress(location, text)))
}

// MakeFolder creates a local directory and its parents. It does nothing for object stores, which
// don't need directories. Write permissions are left to the umask, because engines may run as other
// users. It returns the same errors as Write.
func (s *Store) MakeFolder(ctx context.Context, location string) error {
	dir, err := s.parseAllowed(location)
	if err == nil && dir.isLocal() {
		err = os.MkdirAll(dir.path, 0o777)
	}
	return storage.WriteError(location, err)
}

const (
	// concurrentDeletions is the number of files that Delete deletes in parallel.
	concurrentDeletions = 64
	// maxOutages is the number of failures of an unavailable object store after which Delete gives
	// up. Each can take as long as objects.StallTimeout.
	maxOutages = 16
)

// Delete deletes files in any order, ignoring those that don't exist. It continues past errors,
// unless an object store is unavailable, and returns all of them joined.
func (s *Store) Delete(ctx context.Context, locations ...string) error {
	failures := make([]error, len(locations))
	var outages atomic.Int64
	var deletions errgroup.Group
	deletions.SetLimit(concurrentDeletions)
	for i, location := range locations {
		if failures[i] = ctx.Err(); failures[i] != nil || outages.Load() >= maxOutages {
			break
		}
		deletions.Go(func() error {
			err := s.deleteFile(ctx, location)
			if err == nil || storage.IsMissing(err) || errors.Is(err, errInvalidName) {
				return nil
			}
			failures[i] = fmt.Errorf("delete %s: %w", location, err)
			if !IsLocal(location) && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, ErrInvalidLocation) {
				outages.Add(1)
			}
			return nil
		})
	}
	_ = deletions.Wait() // errors are collected in failures
	return errors.Join(failures...)
}

func (s *Store) deleteFile(ctx context.Context, location string) error {
	backend, file, err := s.storageOf(ctx, location)
	if err != nil {
		return err
	}
	return backend.remove(ctx, file)
}
