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

// Zstd compresses text at the fastest level, with a checksum. [Decompress] reads the result.
func Zstd(text []byte) []byte {
	e, _ := encoders.Get().(*zstd.Encoder)
	defer encoders.Put(e)
	var compressed bytes.Buffer
	e.ResetContentSize(&compressed, int64(len(text)))
	_, _ = e.Write(text) // writing to a buffer can't fail
	_ = e.Close()
	return compressed.Bytes()
}
