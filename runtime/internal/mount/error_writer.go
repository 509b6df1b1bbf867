package mount

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime"
)

// maxHeldBody is the size of the largest body that an ErrorWriter looks at. A larger response passes unchanged.
const maxHeldBody = 64 << 10

// ErrorWriter gives Iceberg's form to an error response that a middleware or the team's error handler writes for
// a route of the API. It holds such a response back until Finish. The responses of the API's handlers pass directly.
type ErrorWriter struct {
	http.ResponseWriter
	r   *http.Request
	api interface{ ownerOf(*http.Request) owner } // nil if all responses pass

	// A handler behind a timeout middleware sets these values from another goroutine.
	hasReachedHandler atomic.Bool
	cause             atomic.Pointer[error] // the error that a middleware has returned

	status int
	isHeld bool
	body   []byte
}

// NewErrorWriter wraps the writer of a request that the API covers. The caller must call Finish.
func (a *API[C]) NewErrorWriter(w http.ResponseWriter, r *http.Request) *ErrorWriter {
	writer := &ErrorWriter{ResponseWriter: w, r: r}
	if a.hasIcebergErrors {
		writer.api = a
	}
	return writer
}

// HasErrorWriter reports whether a writer leads to an ErrorWriter.
func HasErrorWriter(w http.ResponseWriter) bool { return findErrorWriter(w) != nil }

// findErrorWriter returns nil also if a middleware has wrapped the ErrorWriter in a writer without the method Unwrap.
func findErrorWriter(w http.ResponseWriter) *ErrorWriter {
	for {
		switch writer := w.(type) {
		case *ErrorWriter:
			return writer
		case interface{ Unwrap() http.ResponseWriter }:
			w = writer.Unwrap()
		default:
			return nil
		}
	}
}

// Unwrap lets http.ResponseController find the original writer.
func (w *ErrorWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader implements http.ResponseWriter. It also holds a success back that the API's handler has not written,
// because some error handlers respond to errors with 200.
func (w *ErrorWriter) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		isForeign := !w.hasReachedHandler.Load() || w.cause.Load() != nil
		w.status, w.isHeld = status, isForeign && w.api != nil && w.api.ownerOf(w.r) != ownerTeam
	}
	if !w.isHeld {
		w.ResponseWriter.WriteHeader(status)
	}
}

// Write implements http.ResponseWriter.
func (w *ErrorWriter) Write(p []byte) (int, error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	if w.isHeld && len(w.body)+len(p) <= maxHeldBody {
		w.body = append(w.body, p...)
		return len(p), nil
	}
	w.release()
	return w.ResponseWriter.Write(p)
}

// Flush implements http.Flusher.
func (w *ErrorWriter) Flush() {
	if !w.isHeld {
		_ = http.NewResponseController(w.ResponseWriter).Flush()
	}
}

// release sends the response that is held back, unchanged.
func (w *ErrorWriter) release() {
	if w.isHeld {
		w.isHeld = false
		w.ResponseWriter.WriteHeader(w.status)
		if len(w.body) > 0 {
			_, _ = w.ResponseWriter.Write(w.body) // fails only if the client has disconnected
		}
	}
}

// Finish sends the response that is held back, or its replacement in Iceberg's form.
func (w *ErrorWriter) Finish() {
	if !w.isHeld {
		return
	}
	if err := w.replacement(); err != nil {
		w.isHeld = false
		w.Header().Del("Content-Encoding")
		runtime.WriteError(w.ResponseWriter, w.r, err)
	}
	w.release()
}

// replacement returns the error to send instead of the response that is held back, or nil.
func (w *ErrorWriter) replacement() error {
	var cause error
	if stored := w.cause.Load(); stored != nil {
		cause = *stored
	}
	owner := w.api.ownerOf(w.r)
	message, staysUnchanged := w.readBody()
	isError := w.status >= http.StatusBadRequest
	switch known := responseTo(w.r, owner, cause); {
	case isError && staysUnchanged:
		return nil
	case known != nil:
		return known
	case !isError:
		return cause // a 500, if there is one
	}
	return statusError(w.r, owner, w.status, cmp.Or(message, http.StatusText(w.status)), cause)
}

// readBody returns the message in a body of text or JSON. staysUnchanged is true if the body has Iceberg's form already,
// or an unknown content coding.
func (w *ErrorWriter) readBody() (message string, staysUnchanged bool) {
	body := w.body
	switch w.Header().Get("Content-Encoding") {
	case "":
	case "gzip":
		if unpacked, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
			body, _ = io.ReadAll(io.LimitReader(unpacked, maxHeldBody))
		}
	default:
		return "", true
	}
	var iceberg struct{ Error struct{ Type string } }
	if json.Unmarshal(body, &iceberg) == nil && iceberg.Error.Type != "" {
		return "", true
	}
	if strings.HasPrefix(w.Header().Get("Content-Type"), "text/plain") {
		return strings.TrimSpace(string(body)), false
	}
	var texts struct{ Message, Detail, Error string }
	_ = json.Unmarshal(body, &texts) // members of other types stay empty
	return cmp.Or(texts.Message, texts.Detail, texts.Error), false
}
