package compression

import (
	"bytes"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// encoders pools encoders that run on the caller's goroutine. Encoder.EncodeAll would create a
// channel, which can't be shared between synctest bubbles.
var encoders = sync.Pool{New: func() any {
	// The options are valid, so there is no error.
	e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(true), zstd.WithEncoderConcurrency(1))
	return e
}}

// Zstd compresses text at the fastest level, with a checksum. [Unzstd] reads the result.
func Zstd(text []byte) []byte {
	e, _ := encoders.Get().(*zstd.Encoder)
	defer encoders.Put(e)
	var compressed bytes.Buffer
	e.ResetContentSize(&compressed, int64(len(text)))
	_, _ = e.Write(text) // writing to a buffer can't fail
	_ = e.Close()
	return compressed.Bytes()
}

// ZstdSize returns the size of the text that Zstd compressed, or 0 if the header omits it.
func ZstdSize(compressed []byte) int64 {
	var header zstd.Header
	_ = header.Decode(compressed) // Unzstd reports the error
	return int64(min(header.FrameContentSize, MaxSize))
}

// Unzstd returns the text that Zstd compressed, or an error if it exceeds limit. Unlike
// [Decompress], it trusts the size in the header and decodes once, so it isn't for clients' files.
//
// It creates a decoder for each call because a decoder contains a channel: if a shared one were
// created inside synctest.Test, the next test would crash.
func Unzstd(compressed []byte, limit uint64) ([]byte, error) {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(limit))
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return d.DecodeAll(compressed, nil)
}
