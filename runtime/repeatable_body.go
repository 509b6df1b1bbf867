package runtime

import (
	"bytes"
	"io"
	"net/http"
)

// withRepeatableBody lets a handler read a body of any size as a stream. It can still run again
// after a rollback, unless it has read more than limit bytes.
func withRepeatableBody(h Handler, body io.Reader, limit int64) Handler {
	read := &limitedCopy{free: limit}
	return func(w http.ResponseWriter, r *http.Request) error {
		if read.free < 0 {
			return unavailableError("The transaction was rolled back, and the request body is too large to be read again", nil)
		}
		r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(read.data), io.TeeReader(body, read)))
		return h(w, r)
	}
}

// limitedCopy keeps the bytes that are written to it. If they do not fit, free is negative.
type limitedCopy struct {
	data []byte
	free int64
}

// Write implements io.Writer.
func (c *limitedCopy) Write(p []byte) (int, error) {
	if c.free -= int64(len(p)); c.free < 0 {
		c.data = nil
	} else {
		c.data = append(c.data, p...)
	}
	return len(p), nil
}
