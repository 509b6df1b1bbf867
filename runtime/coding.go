package runtime

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// decodeResponse returns the body of a handler's response without its content codings. A record
// has the decoded body, because secrets must be removed and a retry may accept other codings.
//
// outer has the headers that were set before the handler ran. If they name a coding, an outer
// middleware compresses the body later. The error is not nil if a decoded body exceeds limit.
func decodeResponse(header, outer http.Header, body []byte, limit int64) ([]byte, error) {
	if len(body) == 0 || slices.Equal(header["Content-Encoding"], outer["Content-Encoding"]) {
		return body, nil
	}
	for _, coding := range slices.Backward(strings.Split(strings.Join(header["Content-Encoding"], ","), ",")) {
		reader, err := newDecoder(strings.ToLower(strings.TrimSpace(coding)), body)
		if err == nil {
			body, err = io.ReadAll(io.LimitReader(reader, limit+1))
			reader.Close()
		}
		if err != nil {
			return nil, fmt.Errorf("decode the response: %w", err)
		}
		if int64(len(body)) > limit {
			return nil, fmt.Errorf("the decoded response is larger than %d bytes", limit)
		}
	}
	return body, nil
}

func newDecoder(coding string, body []byte) (io.ReadCloser, error) {
	switch coding {
	case "", "identity":
		return io.NopCloser(bytes.NewReader(body)), nil
	case "gzip", "x-gzip":
		if bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) { // Echo's Decompress unpacks a request, and leaves its header
			return io.NopCloser(bytes.NewReader(body)), nil
		}
		return gzip.NewReader(bytes.NewReader(body))
	case "deflate":
		if reader, err := zlib.NewReader(bytes.NewReader(body)); err == nil {
			return reader, nil
		}
		return flate.NewReader(bytes.NewReader(body)), nil // many middlewares omit the zlib header
	case "zstd":
		reader, err := zstd.NewReader(bytes.NewReader(body), zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		return reader.IOReadCloser(), nil
	}
	return nil, fmt.Errorf("unsupported content coding %q", coding)
}

// withSupportedCodings returns a deep copy of a request, which accepts only the codings that decodeResponse
// supports, and so not br. A handler may change its copy, and still run again after a deadlock.
func withSupportedCodings(r *http.Request) *http.Request {
	r = r.Clone(r.Context())
	if r.Header.Get("Accept-Encoding") == "" {
		return r
	}
	offers := strings.Split(strings.Join(r.Header["Accept-Encoding"], ","), ",")
	offers = slices.DeleteFunc(offers, func(offer string) bool {
		coding, _, _ := strings.Cut(strings.ToLower(offer), ";")
		return !isOneOf(strings.TrimSpace(coding), "identity", "gzip", "x-gzip", "deflate", "zstd")
	})
	if len(offers) == 0 {
		offers = []string{"identity"}
	}
	r.Header.Set("Accept-Encoding", strings.TrimSpace(strings.Join(offers, ",")))
	return r
}
