// Package manifests decompresses manifest lists and manifests for iceberg-go while enforcing size
// limits. Clients write these Avro files, and a small one can expand to more than a server's
// memory. Start with [NewReader].
package manifests

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	iceio "github.com/apache/iceberg-go/io"
	"github.com/twmb/avro/ocf"
)

const (
	// MaxSize is the maximum size of a file in bytes, before and after decompression.
	MaxSize = 256 << 20
	// maxBlock is the maximum size of a block in bytes. iceberg-go has the same limit.
	maxBlock = 64 << 20
	// MaxRecords is the maximum number of records in a file. iceberg-go allocates hundreds of bytes
	// for each.
	MaxRecords = 1_000_000
	syncSize   = 16
)

// IO decompresses all files that it opens.
//
// Deprecated: IO holds each file in memory twice. Use [NewReader].
type IO struct{ iceio.IO }

// Open implements [iceio.IO].
func (s IO) Open(location string) (iceio.File, error) {
	file, err := s.IO.Open(location)
	if err != nil {
		return nil, err
	}
	content, err := Read(file)
	if err == nil {
		content, _, err = Unpack(content)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return WithContent(file, content), nil
}

// Read returns the content of a file, or an error if it exceeds [MaxSize] bytes.
func Read(r io.Reader) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if err == nil && len(content) > MaxSize {
		return nil, &LimitError{MaxSize, "bytes"}
	}
	return content, err
}

// WithContent returns f with its content replaced.
func WithContent(f iceio.File, content []byte) iceio.File {
	return &replacedFile{f, bytes.NewReader(content)}
}

type replacedFile struct {
	iceio.File
	content *bytes.Reader
}

func (f *replacedFile) Read(p []byte) (int, error)              { return f.content.Read(p) }
func (f *replacedFile) ReadAt(p []byte, off int64) (int, error) { return f.content.ReadAt(p, off) }

func (f *replacedFile) Seek(off int64, whence int) (int64, error) { return f.content.Seek(off, whence) }

// LimitError is the error for a file that is too large.
type LimitError struct {
	Limit int64
	// Unit names what was counted, such as "records".
	Unit string
}

// Error returns the message.
func (e *LimitError) Error() string {
	return fmt.Sprintf("the file has more than %d %s", e.Limit, e.Unit)
}

var (
	errBroken = errors.New("the file is truncated or not an Avro file")
	magic     = []byte("Obj\x01")
)

// Unpack returns the uncompressed form of an Avro file, and its record count. It corrects the
// names and nullable required fields that Java accepts but iceberg-go doesn't, and fails if a
// required field is null.
func Unpack(content []byte) (plain []byte, records int64, err error) {
	r := NewReader(bytes.NewReader(content), Limits{Size: MaxSize, Records: MaxRecords})
	defer r.Close()
	if plain, err = io.ReadAll(r); err != nil {
		return nil, 0, err
	}
	return plain, r.records, nil
}

func appendHeader(out []byte, metadata map[string][]byte, sync []byte) []byte {
	out = append(out, magic...)
	out = binary.AppendVarint(out, int64(len(metadata)))
	for _, key := range slices.Sorted(maps.Keys(metadata)) {
		out = appendBytes(appendBytes(out, []byte(key)), metadata[key])
	}
	return append(append(out, 0), sync...)
}

func appendBytes(out, value []byte) []byte {
	return append(binary.AppendVarint(out, int64(len(value))), value...)
}

// newCodec returns the named codec, or nil for uncompressed files.
func newCodec(name string) (ocf.Codec, error) {
	switch name {
	case "", "null":
		return nil, nil
	case "deflate":
		return ocf.DeflateCodec(flate.DefaultCompression), nil
	case "snappy":
		return ocf.SnappyCodec(), nil
	case "zstandard":
		return ocf.ZstdCodec(nil, nil)
	}
	return nil, fmt.Errorf("unknown codec %q", name)
}
