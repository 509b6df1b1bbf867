// Package files reads, writes and deletes the files of tables and views, on a local disk or in an
// object store. Start with [Store].
//
// A location is an absolute path or a URI such as "file:/warehouse/t" or "s3://bucket/t". Clients
// choose locations, so the catalog restricts them with [Store.AllowOnly].
//
// To use an object store, the binary must import iceberg-go's file IO for it, such as
// github.com/apache/iceberg-go/io/gocloud. For Google Cloud Storage and Azure, also build with the
// gcs or azure tag: their SDKs are needed to tell every other error from a missing file, and to
// handle keys with characters such as "%".
//
// Every object store call is canceled with its context, or after 30 seconds without progress.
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

// ErrInvalidLocation is wrapped by errors for locations that the store can't use.
var ErrInvalidLocation error = storage.Refusal("invalid location")

// Store provides access to files. It is safe for concurrent use.
type Store struct {
	properties map[string]string
	allowed    []parsedLocation // nil allows everything

	mu sync.Mutex
	// buckets holds a connect-once function for each bucket, since clients are expensive to create.
	buckets map[string]func() (bucket, error)
}

// NewStore returns a Store configured with iceberg-go file IO properties, such as s3.endpoint.
func NewStore(properties map[string]string) *Store {
	return &Store{properties: maps.Clone(properties), buckets: map[string]func() (bucket, error){}}
}

// backend is the local disk or a bucket. It returns fs.ErrNotExist only if the file is definitely
// missing.
type backend interface {
	open(ctx context.Context, file parsedLocation) (iceio.File, error)
	stat(ctx context.Context, file parsedLocation) (fs.FileInfo, error)
	// create returns fs.ErrExist instead of overwriting a file.
	create(ctx context.Context, file parsedLocation, content []byte) error
	remove(ctx context.Context, file parsedLocation) error
}

// storageOf validates a location and returns its backend.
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

// connector returns the memoized function that connects to a bucket. Failures aren't cached, so the
// next request tries again.
func (s *Store) connector(ctx context.Context, root string) func() (bucket, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buckets[root] == nil {
		s.buckets[root] = sync.OnceValues(func() (bucket, error) {
			// Later requests share the client, so it must outlive this request's context.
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
