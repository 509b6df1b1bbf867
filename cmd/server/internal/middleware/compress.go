package middleware

import (
	"fmt"
	"net/http"

	"github.com/klauspost/compress/gzhttp"
	"github.com/klauspost/compress/gzip"
)

// minCompressedSize is the smallest response worth compressing. Anything smaller takes only a few
// round trips even on a slow link.
const minCompressedSize = 32 << 10

// CompressResponses returns a handler that compresses large responses. It sits outside the guard,
// so records store uncompressed responses and each retry gets an encoding that it accepts.
func CompressResponses(next http.Handler) (http.Handler, error) {
	// zstd is disabled because its encoders need more memory.
	wrap, err := gzhttp.NewWrapper(gzhttp.MinSize(minCompressedSize), gzhttp.CompressionLevel(gzip.BestSpeed), gzhttp.EnableZstd(false))
	if err != nil {
		return nil, fmt.Errorf("compress-responses: %w", err)
	}
	return wrap(next), nil
}
