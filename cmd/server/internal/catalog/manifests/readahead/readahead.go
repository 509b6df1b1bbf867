// Package readahead adapts the library's read-ahead to iceberg-go's storage interface.
package readahead

import (
	"io"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/internal/metadata/readahead"
)

// Reader is a file IO that prefetches files, which it expects to be opened in a known order. It is
// not safe for concurrent use.
type Reader struct {
	iceio.IO
	ahead *readahead.Reader[iceio.File]
}

// New returns a Reader for the given locations, in the order that the caller will open them.
// Nothing is fetched until the first call to Open.
func New(files iceio.IO, locations []string) *Reader {
	open := func(location string) (iceio.File, error) { return files.Open(location) }
	return &Reader{IO: files, ahead: readahead.New(open, locations)}
}

// Open returns a file that supports only Read, Stat and Close. A file other than the next expected
// one is fetched on demand.
func (r *Reader) Open(location string) (iceio.File, error) {
	file, content, err := r.ahead.Open(location)
	if err != nil {
		return nil, err
	}
	return startedFile{file, content}, nil
}

// Close waits for any prefetches that the caller didn't use, and closes them.
func (r *Reader) Close() { r.ahead.Close() }

// startedFile is a file whose first bytes have been prefetched.
type startedFile struct {
	iceio.File
	content io.Reader
}

func (f startedFile) Read(p []byte) (int, error) { return f.content.Read(p) }
