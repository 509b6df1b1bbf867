package mount

import (
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// When a function fails, the application's middleware sees both the guard's response and the error,
// because some middleware rolls back based on the status and some on the error. It may then write a
// second response or discard the first, so the ErrorWriter keeps a copy of the guard's.

// failure is a function's error together with the guard's response to it.
type failure struct {
	err       error
	isWrapped bool // see entry.ErrorHandler
	isOutage  bool // likewise

	status int // zero unless the guard responded with an error
	header http.Header
	body   []byte
}

// routedStatus returns the status before the guard turned an outage into a 503. That 503 is only a
// default, so the application keeps the control that it has over a 500.
func (f *failure) routedStatus() int {
	if f.isOutage {
		return http.StatusInternalServerError
	}
	return f.status
}

// failureWriter buffers the response to a function's error. All other responses pass through.
type failureWriter struct {
	http.ResponseWriter
	failure
	chosen *recorder // the error handler's response, or nil
}

// Unwrap lets http.ResponseController find the original writer.
func (w *failureWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *failureWriter) WriteHeader(status int) {
	// Even after an error, the guard may have found that the request was applied.
	if w.err == nil || status < http.StatusBadRequest {
		w.ResponseWriter.WriteHeader(status)
		return
	}
	w.status = status
	w.header = w.Header().Clone()
	w.header.Del("Content-Encoding") // middleware may set it before compressing
	if w.chosen == nil || w.chosen.status != w.routedStatus() {
		return
	}
	for name, values := range w.chosen.header {
		isReserved := strings.HasPrefix(name, "Content-") || slices.Contains([]string{"Retry-After", "Etag", "Location"}, name)
		if !isReserved {
			w.header[name] = values
		}
	}
}

func (w *failureWriter) Write(p []byte) (int, error) {
	if w.status == 0 {
		return w.ResponseWriter.Write(p)
	}
	w.body = append(w.body, p...)
	return len(p), nil
}

func (f *failure) writeTo(w http.ResponseWriter) {
	for name, values := range f.header {
		w.Header()[name] = slices.Clone(values)
	}
	w.WriteHeader(f.status)
	if len(f.body) > 0 {
		_, _ = w.Write(f.body) // fails only if the client has disconnected
	}
}

// replacementBy returns the response for later, the error that middleware substituted for the
// function's, such as the 503 from Echo's ContextTimeout. It returns nil if the guard's response
// stands. The guard hasn't checked the new status, so for a mutation it is used only if it leaves
// the outcome unknown.
func (f *failure) replacementBy(r *http.Request, later error) *runtime.Error {
	if f.routedStatus() != http.StatusInternalServerError || f.isWrapped {
		return nil
	}
	status, message := entry.RouterStatus(later)
	ownStatus, _ := entry.RouterStatus(f.err)
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	switch {
	case status < http.StatusBadRequest, status == ownStatus, status == f.status, status == f.routedStatus():
		return nil
	case isTimeout(status):
		return RouterError(r, status, message, nil) // the guard already logged the cause
	case isRead:
		return statusError(r, ownerAPI, status, message, nil)
	}
	return nil
}

func isTimeout(status int) bool {
	return status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout
}

// finishFailure sends the response to a function's error.
func (w *ErrorWriter) finishFailure(f *failure) {
	replacement := f.replacementBy(w.r, w.loadCause())
	written := readError(w.Header(), w.body)
	isIntact := w.status == f.status && written.Type != "" && written.Type == readError(f.header, f.body).Type
	if isIntact && replacement == nil {
		// Middleware may have changed the headers after the response was written.
		w.Header()["Content-Type"] = f.header["Content-Type"]
		w.Header()["Retry-After"] = f.header["Retry-After"]
		w.release()
		return
	}

	w.isHeld = false
	for _, name := range []string{"Content-Encoding", "Content-Length", "Retry-After"} {
		w.Header().Del(name)
	}
	if replacement != nil {
		runtime.WriteError(w.ResponseWriter, w.r, replacement)
		return
	}
	f.writeTo(w.ResponseWriter)
}
