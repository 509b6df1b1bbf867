package middleware

import (
	"fmt"
	"net/http"

	"github.com/klauspost/compress/gzhttp"
	"github.com/klauspost/compress/gzip"
)

// minCompressedSize is the size of the smallest response that is compressed. Smaller responses take few round trips
// even on a slow link.
const minCompressedSize = 32 << 10

// CompressResponses returns a handler that compresses large responses. It wraps the guard, so records
// contain plain responses, and a retry gets the coding that it accepts.
func CompressResponses(next http.Handler) (http.Handler, error) {
	// Only gzip, because each encoder for zstd needs more memory.
	wrap, err := gzhttp.NewWrapper(gzhttp.MinSize(minCompressedSize), gzhttp.CompressionLevel(gzip.BestSpeed), gzhttp.EnableZstd(false))
	if err != nil {
		return nil, fmt.Errorf("compress-responses: %w", err)
	}
	return wrap(next), nil
}
