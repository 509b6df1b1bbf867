package httpmsg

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

// MaxBody is the size in bytes of the largest response that the guard decompresses or stores.
const MaxBody = 1 << 30

// ContentCoding returns the first content coding other than "identity", or "". Callers use it to
// reject or limit compressed bodies, which can expand enormously.
func ContentCoding(header http.Header) string {
	for coding := range strings.SplitSeq(strings.Join(header["Content-Encoding"], ","), ",") {
		coding = strings.TrimSpace(coding)
		if coding != "" && !strings.EqualFold(coding, "identity") {
			return coding
		}
	}
	return ""
}

// Decode returns a handler's response body with its content codings removed. Records store the
// decoded body, because secrets must be removed from it and a retry may accept different codings.
// It returns an error if the decoded body exceeds limit.
//
// outer holds the headers that were set before the handler ran. If they name a coding, outer
// middleware will compress the body later.
func Decode(header, outer http.Header, body []byte, limit int64) ([]byte, error) {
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
		// Echo's Decompress middleware decodes a request but leaves its header in place.
		if bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
			return io.NopCloser(bytes.NewReader(body)), nil
		}
		return gzip.NewReader(bytes.NewReader(body))
	case "deflate":
		if reader, err := zlib.NewReader(bytes.NewReader(body)); err == nil {
			return reader, nil
		}
		return flate.NewReader(bytes.NewReader(body)), nil // middleware often omits the zlib header
	case "zstd":
		reader, err := zstd.NewReader(bytes.NewReader(body), zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		return reader.IOReadCloser(), nil
	}
	return nil, fmt.Errorf("unsupported content coding %q", coding)
}

// WithSupportedCodings returns a deep copy of r that accepts only the codings that Decode supports,
// which excludes br. A handler can modify its copy and still be rerun after a deadlock.
func WithSupportedCodings(r *http.Request) *http.Request {
	r = r.Clone(r.Context())
	if r.Header.Get("Accept-Encoding") == "" {
		return r
	}
	offers := strings.Split(strings.Join(r.Header["Accept-Encoding"], ","), ",")
	offers = slices.DeleteFunc(offers, func(offer string) bool {
		coding, _, _ := strings.Cut(strings.ToLower(offer), ";")
		return !slices.Contains([]string{"identity", "gzip", "x-gzip", "deflate", "zstd"}, strings.TrimSpace(coding))
	})
	if len(offers) == 0 {
		offers = []string{"identity"}
	}
	r.Header.Set("Accept-Encoding", strings.TrimSpace(strings.Join(offers, ",")))
	return r
}
