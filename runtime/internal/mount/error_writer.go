package mount

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// maxHeldBody is the size of the largest body that an ErrorWriter looks at. A larger response passes unchanged,
// unless a middleware has returned an error.
const maxHeldBody = 64 << 10

// ErrorWriter gives Iceberg's form to an error response that a middleware or the team's error handler writes for
// a route of the API. It holds such a response back until Finish. A handler of the API marks its own response, which then passes
// directly. It cannot do that behind a writer without the method Unwrap, so Finish also recognises Iceberg's form.
type ErrorWriter struct {
	http.ResponseWriter
	r   *http.Request
	api interface{ ownerOf(*http.Request) owner } // nil if all responses pass

	// A handler behind a timeout middleware uses these values from another goroutine.
	hasReachedHandler atomic.Bool
	isFinished        atomic.Bool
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
			if !writer.isFinished.Load() {
				return writer
			}
			w = writer.ResponseWriter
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
		w.status, w.isHeld = status, isForeign && w.mayReplace()
	}
	if !w.isHeld {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *ErrorWriter) mayReplace() bool {
	return w.api != nil && !w.isFinished.Load() && w.api.ownerOf(w.r) != ownerTeam
}

// Fail records the error that a middleware has returned.
func (w *ErrorWriter) Fail(err error) { w.cause.Store(&err) }

// Write implements http.ResponseWriter.
func (w *ErrorWriter) Write(p []byte) (int, error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	if free := maxHeldBody - len(w.body); w.isHeld && (len(p) <= free || w.cause.Load() != nil) {
		w.body = append(w.body, p[:min(len(p), free)]...)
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

// Finish sends the response that is held back, or its replacement in Iceberg's form. Later responses pass directly,
// such as that of an earlier middleware that recovers a panic.
func (w *ErrorWriter) Finish() {
	defer w.isFinished.Store(true)
	if isMissing := w.status == 0 && w.cause.Load() != nil && w.mayReplace(); !w.isHeld && !isMissing {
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
	who := w.api.ownerOf(w.r)
	message, staysUnchanged := w.readBody()
	routerStatus, routerMessage := entry.RouterStatus(cause)
	_, hasForm := errors.AsType[*runtime.Error](cause)
	switch {
	case w.status < http.StatusBadRequest:
		return responseTo(w.r, who, cause)
	case staysUnchanged:
		return nil
	case hasForm, routerStatus != 0 && w.status == http.StatusInternalServerError: // the team's handler does not know this error
		return responseTo(w.r, who, cause)
	}
	return statusError(w.r, who, w.status, cmp.Or(routerMessage, message, http.StatusText(w.status)), cause)
}

// readBody returns the message in a body of text or JSON. staysUnchanged is true if the body has Iceberg's form already,
// or an unknown content coding. It is also true for the endpoint for tokens, whose errors have the form of OAuth.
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
	if json.Unmarshal(body, &iceberg) == nil && iceberg.Error.Type != "" || strings.HasSuffix(w.r.URL.Path, "/oauth/tokens") {
		return "", true
	}
	if strings.HasPrefix(w.Header().Get("Content-Type"), "text/plain") {
		return strings.TrimSpace(string(body)), false
	}
	var texts struct{ Message, Detail, Error string }
	_ = json.Unmarshal(body, &texts) // members of other types stay empty
	return cmp.Or(texts.Message, texts.Detail, texts.Error), false
}
