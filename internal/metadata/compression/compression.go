// Package compression reads and writes metadata files that may be compressed.
package compression

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"
)

const (
	// MaxSize is the maximum size of a metadata file in bytes, before and after decompression.
	MaxSize = 512 << 20
	// HeaderSize is the number of bytes that [DecoderMemory] needs.
	HeaderSize = zstd.HeaderMaxSize
	// A zstd decoder allocates whatever window the file declares. Levels up to 19 need at most
	// usualWindow.
	usualWindow, maxWindow = 8 << 20, 64 << 20
	gzipWindow             = 32 << 10
)

// ErrTooLarge is returned by [Decompress] for a file that exceeds the limit.
var ErrTooLarge = errors.New("the file is too large")

var gzipMagic, zstdMagic = []byte{0x1f, 0x8b}, []byte{0x28, 0xb5, 0x2f, 0xfd}

// Compress returns the bytes to store at location: text, gzipped if the name calls for it, as
// "t.gz.metadata.json" does.
func Compress(location string, text []byte) []byte {
	if !strings.HasSuffix(location, ".gz.metadata.json") && !strings.HasSuffix(location, ".metadata.json.gz") {
		return text
	}
	var compressed bytes.Buffer
	encoder := gzip.NewWriter(&compressed)
	_, _ = encoder.Write(text) // writing to a buffer can't fail
	_ = encoder.Close()
	return compressed.Bytes()
}

// DecoderMemory returns the number of bytes needed to decode a file that begins with start, or 0 if
// it isn't compressed. It sniffs the content, because writers don't agree on how to name compressed
// files.
func DecoderMemory(start []byte) int64 {
	switch {
	case bytes.HasPrefix(start, gzipMagic):
		return gzipWindow
	case bytes.HasPrefix(start, zstdMagic):
		var header zstd.Header
		_ = header.Decode(start) // the decoder reports the error
		if header.SingleSegment {
			header.WindowSize = header.FrameContentSize
		}
		return int64(min(max(header.WindowSize, usualWindow), maxWindow))
	}
	return 0
}

// Decompress returns a file's decompressed content, or [ErrTooLarge] if the compressed and
// decompressed sizes together exceed limit. Before allocating the result, it calls reserve with the
// size and returns any error from it unchanged.
//
// The content is decoded twice. The first pass only measures it, so no buffer is allocated for an
// oversized file.
func Decompress(content []byte, limit int64, reserve func(size int64) error) ([]byte, error) {
	if DecoderMemory(content) == 0 {
		return content, nil
	}
	var size int64
	err := decode(content, func(text io.Reader) (err error) {
		size, err = io.Copy(io.Discard, io.LimitReader(text, limit-int64(len(content))+1))
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case int64(len(content))+size > limit:
		return nil, ErrTooLarge
	}
	if err := reserve(size); err != nil {
		return nil, err
	}
	text := make([]byte, size)
	return text, decode(content, func(r io.Reader) error {
		_, err := io.ReadFull(r, text)
		return err
	})
}

// decode calls read with a reader that decompresses content.
func decode(content []byte, read func(text io.Reader) error) error {
	if bytes.HasPrefix(content, gzipMagic) {
		decoder, err := gzip.NewReader(bytes.NewReader(content))
		if err != nil {
			return err
		}
		return read(decoder)
	}
	window := DecoderMemory(content)
	decoder, err := zstd.NewReader(bytes.NewReader(content), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(uint64(window)))
	if err != nil {
		return err
	}
	defer decoder.Close()
	if err = read(decoder); errors.Is(err, zstd.ErrWindowSizeExceeded) || errors.Is(err, zstd.ErrDecoderSizeExceeded) {
		return fmt.Errorf("its zstd window is larger than %d MiB", window>>20)
	}
	return err
}
