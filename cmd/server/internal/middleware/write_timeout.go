package middleware

import (
	"net/http"
	"time"
)

// maxWriteTimeout is the longest time that a client may stop reading its response.
const maxWriteTimeout = 30 * time.Second

// WriteTimeout returns how long a client may stop reading its response. The result is shorter than
// the shutdown timeout, so that such a client does not delay the shutdown.
func WriteTimeout(shutdownTimeout time.Duration) time.Duration {
	return min(maxWriteTimeout, max(time.Second, shutdownTimeout/2))
}

// LimitWriteTime returns a handler that closes the connection of a client that stops reading its
// response for longer than timeout. http.Server.WriteTimeout instead limits the duration of the whole
// response, so it would also end long responses that the client reads.
func LimitWriteTime(next http.Handler, timeout time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		limited := limitedWriter{w, http.NewResponseController(w), timeout}
		_ = limited.controller.SetWriteDeadline(time.Time{}) // of the previous request
		defer limited.extendDeadline()                       // for the buffered rest
		next.ServeHTTP(limited, r)
	})
}

// limitedWriter writes a response in parts, and extends the write deadline before each part.
type limitedWriter struct {
	http.ResponseWriter
	controller *http.ResponseController
	timeout    time.Duration
}

// maxWrite is the size of a part in bytes. The client must read each part within the timeout.
const maxWrite = 64 << 10

func (w limitedWriter) extendDeadline() { _ = w.controller.SetWriteDeadline(time.Now().Add(w.timeout)) }

// Write implements io.Writer.
func (w limitedWriter) Write(p []byte) (written int, _ error) {
	for {
		w.extendDeadline()
		n, err := w.ResponseWriter.Write(p[:min(len(p), maxWrite)])
		written, p = written+n, p[n:]
		if err != nil || len(p) == 0 {
			return written, err
		}
	}
}

// Unwrap returns the writer for http.ResponseController.
func (w limitedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
