// Package manifests decompresses manifest lists and manifests for iceberg-go while enforcing size
// limits. Clients write these Avro files, and a small one can expand to more than a server's
// memory. Start with [NewReader].
package manifests

import (
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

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
	// outputSync replaces each file's random sync marker in a Reader's output.
	outputSync = make([]byte, syncSize)
)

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
