package middleware

import (
	"net/http"
	"time"
)

// maxWriteTimeout is the upper bound for WriteTimeout.
const maxWriteTimeout = 30 * time.Second

// WriteTimeout returns how long a client may stall while reading a response. It is half the
// shutdown timeout, between 1 and 30 seconds, so that a stalled client doesn't hold up shutdown.
func WriteTimeout(shutdownTimeout time.Duration) time.Duration {
	return min(maxWriteTimeout, max(time.Second, shutdownTimeout/2))
}

// LimitWriteTime returns a handler that closes the connection if the client stops reading its
// response for longer than timeout. http.Server.WriteTimeout isn't suitable because it limits the
// whole response, and would cut off long ones that are making progress.
func LimitWriteTime(next http.Handler, timeout time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		limited := limitedWriter{w, http.NewResponseController(w), timeout}
		_ = limited.controller.SetWriteDeadline(time.Time{}) // clear the previous deadline
		defer limited.extendDeadline()                       // for the final flush
		next.ServeHTTP(limited, r)
	})
}

// limitedWriter writes a response in chunks, extending the write deadline before each one.
type limitedWriter struct {
	http.ResponseWriter
	controller *http.ResponseController
	timeout    time.Duration
}

// maxWrite is the chunk size in bytes. The client must read each chunk within the timeout.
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

// Unwrap returns the underlying writer for http.ResponseController.
func (w limitedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
