package runtime

import (
	"github.com/klauspost/compress/zstd"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

// decompress unpacks the body of a record. Requests share no decoder, because it contains a channel: if a test in
// synctest.Test created that channel, the next test would crash.
func decompress(compressed []byte) ([]byte, error) {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(httpmsg.MaxBody))
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return d.DecodeAll(compressed, nil)
}
