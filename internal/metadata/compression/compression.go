// Package compression reads and writes metadata files that may be compressed.
package compression

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// MaxSize is the maximum size of a metadata file in bytes, before and after decompression.
const MaxSize = 512 << 20

// ErrTooLarge is the error for a file with more than MaxSize bytes.
var ErrTooLarge = fmt.Errorf("it has more than %d bytes", MaxSize)

// Compress returns the content of the file at a location. It compresses the text for names such as "t.gz.metadata.json".
func Compress(location string, text []byte) []byte {
	if !strings.HasSuffix(location, ".gz.metadata.json") && !strings.HasSuffix(location, ".metadata.json.gz") {
		return text
	}
	var compressed bytes.Buffer
	encoder := gzip.NewWriter(&compressed)
	_, _ = encoder.Write(text) // a buffer returns no errors
	_ = encoder.Close()
	return compressed.Bytes()
}

// Decompress returns the text of a file. It looks at the content, because writers do not agree on the names of
// compressed files.
func Decompress(content []byte) ([]byte, error) {
	switch {
	case bytes.HasPrefix(content, []byte{0x1f, 0x8b}):
		decoder, err := gzip.NewReader(bytes.NewReader(content))
		if err != nil {
			return nil, err
		}
		return ReadAll(decoder, 0)
	case bytes.HasPrefix(content, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		decoder, err := zstd.NewReader(bytes.NewReader(content), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(MaxSize))
		if err != nil {
			return nil, err
		}
		defer decoder.Close()
		return ReadAll(decoder, 0)
	}
	return content, nil
}

// ReadAll reads up to MaxSize bytes. It allocates memory for the expected size, which is 0 if it is unknown.
func ReadAll(r io.Reader, expectedSize int64) ([]byte, error) {
	text := bytes.NewBuffer(make([]byte, 0, min(max(expectedSize, 0), MaxSize)+bytes.MinRead))
	if _, err := text.ReadFrom(io.LimitReader(r, MaxSize+1)); err != nil {
		return nil, err
	}
	if text.Len() > MaxSize {
		return nil, ErrTooLarge
	}
	return text.Bytes(), nil
}
