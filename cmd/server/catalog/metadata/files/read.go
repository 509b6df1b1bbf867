package files

import (
	"context"
	"errors"
	"io"
	"io/fs"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/internal/metadata/storage"
)

// MaxMetadata is the maximum size of a metadata file in bytes, before and after decompression.
//
// Deprecated: [Store] applies the limit itself.
const MaxMetadata = compression.MaxSize

// Read returns the content of a metadata file that a client has named, without compression. The kind of the error is
// [fault.NotFound], [fault.Invalid] for an invalid location or content, [fault.Unavailable] or [fault.Denied]. The file may need
// 128 MiB. In the catalog server, it may need the limit for work in progress if that is higher. It counts against that limit, and
// the error can be the 503 of the limit.
func (s *Store) Read(ctx context.Context, location string) ([]byte, error) {
	return s.read(ctx, location, storage.MaxNewFile(ctx))
}

// ReadStored is like Read for a file that the catalog has accepted before. It may need 512 MiB, because tables grow.
// If the folder of its table has a backslash, the store accepts that folder from now on. So do not pass a location from a client.
func (s *Store) ReadStored(ctx context.Context, location string) ([]byte, error) {
	return s.read(context.WithValue(ctx, storedFileKey{}, true), location, compression.MaxSize)
}

func (s *Store) read(ctx context.Context, location string, limit int64) ([]byte, error) {
	file, err := s.IO(ctx).Open(location)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return storage.Read(ctx, location, file, limit)
}

// Fingerprint changes if another file replaces a metadata file. Compare fingerprints with ==.
type Fingerprint struct{ size, modified int64 }

// Stat returns the fingerprint of a file without reading its content. Its errors are those of Read.
func (s *Store) Stat(ctx context.Context, location string) (Fingerprint, error) {
	info, err := s.fileInfo(ctx, location)
	if err == nil && info.IsDir() {
		err = storage.ErrNotAFile
	}
	if err != nil {
		return Fingerprint{}, storage.ReadError(location, err)
	}
	return Fingerprint{info.Size(), info.ModTime().UnixNano()}, nil
}

func (s *Store) fileInfo(ctx context.Context, location string) (fs.FileInfo, error) {
	backend, file, err := s.storageOf(ctx, location)
	if err != nil {
		return nil, err
	}
	return backend.stat(ctx, file)
}

// IO returns the store as iceberg-go's file IO. It serves the locations of all buckets until the context ends.
func (s *Store) IO(ctx context.Context) iceio.IO { return storeIO{ctx, s} }

type storeIO struct {
	ctx   context.Context
	store *Store
}

// Open implements [iceio.IO].
func (o storeIO) Open(location string) (iceio.File, error) {
	backend, parsed, err := o.store.storageOf(o.ctx, location)
	if err != nil {
		return nil, storage.ReadError(location, err)
	}
	file, err := backend.open(o.ctx, parsed)
	if err != nil {
		return nil, storage.ReadError(location, err)
	}
	return openFile{file, location}, nil
}

// Remove implements [iceio.IO].
func (o storeIO) Remove(location string) error {
	if err := o.store.deleteFile(o.ctx, location); err != nil {
		return &fs.PathError{Op: "remove", Path: location, Err: err}
	}
	return nil
}

// openFile is a file whose errors have a [fault.Kind].
type openFile struct {
	iceio.File
	location string
}

func (f openFile) Read(p []byte) (int, error) {
	n, err := f.File.Read(p)
	return n, f.addFaultKind(err)
}

func (f openFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	return n, f.addFaultKind(err)
}

func (f openFile) addFaultKind(err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return storage.ReadError(f.location, err)
}
