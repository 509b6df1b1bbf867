package runtime

import (
	"bytes"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// This file compresses the bodies in records. Requests share nothing that contains a channel: if a test in
// synctest.Test created that channel, the next test would crash. So there is no shared decoder, and no call
// of Encoder.EncodeAll, which creates a channel at its first use.

// encoders has encoders that work in the caller's goroutine.
var encoders = sync.Pool{New: func() any {
	// The options are valid, so there is no error.
	e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(true), zstd.WithEncoderConcurrency(1))
	return e
}}

func compress(body []byte) []byte {
	e, _ := encoders.Get().(*zstd.Encoder)
	defer encoders.Put(e)
	var compressed bytes.Buffer
	e.ResetContentSize(&compressed, int64(len(body)))
	_, _ = e.Write(body) // a buffer does not fail
	_ = e.Close()
	return compressed.Bytes()
}

func decompress(compressed []byte) ([]byte, error) {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxStoredBody))
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return d.DecodeAll(compressed, nil)
}
