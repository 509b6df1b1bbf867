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

// Read returns the decompressed content of a metadata file that a client has named. Errors have
// kind [fault.NotFound], [fault.Invalid] (for an invalid location or content), [fault.Unavailable]
// or [fault.Denied].
//
// The file's size, before and after decompression, and the estimated memory for its parsed entries
// are each limited to 128 MiB. In the catalog server, a higher work limit raises that, up to 512
// MiB. The file counts against the work limit, so the error can also be that limit's 503.
func (s *Store) Read(ctx context.Context, location string) ([]byte, error) {
	return s.read(ctx, location, storage.MaxNewFile(ctx))
}

// ReadStored is like Read, for a file that the catalog accepted earlier. It allows up to 512 MiB,
// because tables grow. If the table's directory contains a backslash, the store trusts that
// directory from then on, so never pass it a location from a client.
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

// Fingerprint changes when a metadata file is replaced. Compare fingerprints with ==.
type Fingerprint struct{ size, modified int64 }

// Stat returns a file's fingerprint without reading its content. It returns the same errors as
// Read.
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

// IO returns the store as an iceberg-go file IO. It works for locations in any bucket, until ctx is
// done.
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
