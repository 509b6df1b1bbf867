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

// Write creates a metadata file. It compresses the text for names such as "t.gz.metadata.json". If the file exists, Write
// returns [fs.ErrExist] and does not change the file. On a local disk, readers never find an incomplete file. Other errors
// have the kind [fault.Invalid] for an invalid location, [fault.Unavailable] or [fault.Denied].
//
// An object that exists with the same content is no error, because a retry after a lost response finds such an object.
func (s *Store) Write(ctx context.Context, location string, text []byte) error {
	backend, file, err := s.storageOf(ctx, location)
	if err != nil {
		return storage.WriteError(location, err)
	}
	return storage.WriteError(location, backend.create(ctx, file, compression.Compress(location, text)))
}

// MakeFolder creates a local folder and its parents. It ignores locations in object stores, because folders need
// not exist there. The umask decides who may write there, because engines may run as other users. Its errors are those of Write.
func (s *Store) MakeFolder(ctx context.Context, location string) error {
	dir, err := s.parseAllowed(location)
	if err == nil && dir.isLocal() {
		err = os.MkdirAll(dir.path, 0o777)
	}
	return storage.WriteError(location, err)
}

const (
	// concurrentDeletions is the number of files that Delete deletes at the same time.
	concurrentDeletions = 64
	// maxOutages is the number of failures of an unavailable object store after which Delete stops. Each of them can take as
	// long as objects.StallTimeout.
	maxOutages = 16
)

// Delete deletes the files that exist, in any order. After an error it continues, unless an object store is unavailable,
// and then returns all errors.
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
	_ = deletions.Wait() // the errors are in failures
	return errors.Join(failures...)
}

func (s *Store) deleteFile(ctx context.Context, location string) error {
	backend, file, err := s.storageOf(ctx, location)
	if err != nil {
		return err
	}
	return backend.remove(ctx, file)
}
