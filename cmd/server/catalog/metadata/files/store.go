// Package files reads, writes and deletes the files of tables and views, on a local disk or in an object store.
//
// A location is an absolute path, or a URI such as "file:/warehouse/t" or "s3://bucket/t". Clients choose locations, so
// the catalog limits them with [Store.AllowOnly]. An object store works only if the program imports iceberg-go's file IO
// for it, such as github.com/apache/iceberg-go/io/gocloud. For Google Cloud Storage and Azure, also build with the tag gcs or
// azure: the package needs their SDKs to distinguish all errors from a missing file, and for keys with characters such as "%".
//
// Every call to an object store ends with its context, or when the store makes no progress for 30 seconds.
package files

import (
	"context"
	"io/fs"
	"maps"
	"sync"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/internal/metadata/objects"
	"github.com/onceberg/onceberg/internal/metadata/storage"
)

// ErrInvalidLocation is the cause of errors for locations that the store cannot use.
var ErrInvalidLocation error = storage.Refusal("invalid location")

// Store gives access to files. It is safe for concurrent use.
type Store struct {
	properties map[string]string
	allowed    []parsedLocation // nil for all

	mu sync.Mutex
	// buckets has a function for each bucket, which connects to it once. Clients are expensive to create.
	buckets map[string]func() (bucket, error)
}

// NewStore returns a store with iceberg-go's properties for file IO, such as s3.endpoint.
func NewStore(properties map[string]string) *Store {
	return &Store{properties: maps.Clone(properties), buckets: map[string]func() (bucket, error){}}
}

// backend is a local disk or a bucket. Its errors are fs.ErrNotExist only if the file is certainly missing.
type backend interface {
	open(ctx context.Context, file parsedLocation) (iceio.File, error)
	stat(ctx context.Context, file parsedLocation) (fs.FileInfo, error)
	// create returns fs.ErrExist instead of replacing a file.
	create(ctx context.Context, file parsedLocation, content []byte) error
	remove(ctx context.Context, file parsedLocation) error
}

// storageOf checks a location and returns its storage.
func (s *Store) storageOf(ctx context.Context, location string) (backend, parsedLocation, error) {
	if err := ctx.Err(); err != nil {
		return nil, parsedLocation{}, err
	}
	file, err := s.parseAllowed(location)
	switch {
	case err != nil:
		return nil, file, err
	case file.isLocal():
		return disk{}, file, nil
	case file.key() == "":
		return nil, file, errInvalidName
	}
	connect := s.connector(ctx, file.bucket)
	b, err := objects.CallWithin(ctx, objects.StallTimeout, func(context.Context) (bucket, error) { return connect() })
	return objectStorage{b}, file, err
}

// connector returns the function that connects to a bucket. After a failure, the next request gets a new function.
func (s *Store) connector(ctx context.Context, root string) func() (bucket, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buckets[root] == nil {
		s.buckets[root] = sync.OnceValues(func() (bucket, error) {
			// Later requests use the client too, so it must not end with the context of this request.
			b, err := connectBucket(context.WithoutCancel(ctx), root, maps.Clone(s.properties))
			if err != nil {
				s.mu.Lock()
				defer s.mu.Unlock()
				delete(s.buckets, root)
			}
			return b, err
		})
	}
	return s.buckets[root]
}
