package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/internal/work"
	"github.com/onceberg/onceberg/internal/metadata/compression"
)

// MaxMetadata is the maximum size of a metadata file in bytes, before and after decompression.
//
// Deprecated: [Store] applies the limit itself.
const MaxMetadata = compression.MaxSize

var (
	errContent  = errors.New("unreadable")
	errNotAFile = fmt.Errorf("%w: it is not a regular file", errContent)
)

// Read returns the content of a metadata file without compression. The kind of the error is [fault.NotFound],
// [fault.Invalid] for an invalid location or content, [fault.Unavailable] or [fault.Denied]. In the catalog server, the
// content counts against the limit for work in progress, and the error can be the 503 of that limit.
func (s *Store) Read(ctx context.Context, location string) ([]byte, error) {
	file, err := s.IO(ctx).Open(location)
	if err != nil {
		return nil, err
	}
	var size int64
	if info, err := file.Stat(); err == nil {
		size = info.Size()
	}
	if err := work.Reserve(ctx, size); err != nil {
		file.Close()
		return nil, err
	}
	text, err := readFile(file, size)
	if err = errors.Join(err, file.Close()); err != nil {
		return nil, readError(location, err)
	}
	if err := work.Reserve(ctx, int64(len(text))); err != nil { // more after decompression
		return nil, err
	}
	return text, nil
}

func readFile(file iceio.File, size int64) ([]byte, error) {
	raw, err := compression.ReadAll(file, size)
	if errors.Is(err, compression.ErrTooLarge) {
		return nil, fmt.Errorf("%w: %w", errContent, err)
	} else if err != nil {
		return nil, err
	}
	text, err := compression.Decompress(raw)
	if err != nil {
		return nil, fmt.Errorf("%w: decompress: %w", errContent, err)
	}
	return text, nil
}

// Fingerprint changes if another file replaces a metadata file. Compare fingerprints with ==.
type Fingerprint struct{ size, modified int64 }

// Stat returns the fingerprint of a file without reading its content. Its errors are those of Read.
func (s *Store) Stat(ctx context.Context, location string) (Fingerprint, error) {
	info, err := s.fileInfo(ctx, location)
	if err == nil && info.IsDir() {
		err = errNotAFile
	}
	if err != nil {
		return Fingerprint{}, readError(location, err)
	}
	return Fingerprint{info.Size(), info.ModTime().UnixNano()}, nil
}

func (s *Store) fileInfo(ctx context.Context, location string) (fs.FileInfo, error) {
	storage, file, err := s.storageOf(ctx, location)
	if err != nil {
		return nil, err
	}
	return storage.stat(ctx, file)
}

// IO returns the store as iceberg-go's file IO. It serves the locations of all buckets until the context ends.
func (s *Store) IO(ctx context.Context) iceio.IO { return storeIO{ctx, s} }

type storeIO struct {
	ctx   context.Context
	store *Store
}

// Open implements [iceio.IO].
func (o storeIO) Open(location string) (iceio.File, error) {
	storage, parsed, err := o.store.storageOf(o.ctx, location)
	if err != nil {
		return nil, readError(location, err)
	}
	file, err := storage.open(o.ctx, parsed)
	if err != nil {
		return nil, readError(location, err)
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
	return readError(f.location, err)
}
