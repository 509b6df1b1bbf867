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

// ErrorWriter gives Iceberg's form to an error response that a middleware or the application's error handler writes for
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
	failure           atomic.Pointer[failure]

	status int
	isHeld bool
	body   []byte
}

// NewErrorWriter wraps the writer of a request that the API covers. The caller must call Finish.
func (a *API[C]) NewErrorWriter(c C, w http.ResponseWriter) *ErrorWriter {
	writer := &ErrorWriter{ResponseWriter: w, r: c.Request()}
	c.Set(entry.ErrorWriterName, writer)
	if a.hasIcebergErrors {
		writer.api = a
	}
	return writer
}

// HasErrorWriter reports whether NewErrorWriter has got c. A request gets a new context after each outer layer of a guard, and
// then needs a new ErrorWriter, because that layer must have the last word on the response.
func HasErrorWriter(c Context) bool { return c.Get(entry.ErrorWriterName) != nil }

// findErrorWriter returns nil also if a middleware has wrapped the ErrorWriter in a writer without the method Unwrap.
func findErrorWriter(w http.ResponseWriter) *ErrorWriter {
	writer, ok := findWriter[*ErrorWriter](w)
	if ok && writer.isFinished.Load() {
		return findErrorWriter(writer.ResponseWriter)
	}
	return writer
}

// findWriter unwraps a writer until it has the type W.
func findWriter[W http.ResponseWriter](w http.ResponseWriter) (found W, ok bool) {
	for {
		switch writer := w.(type) {
		case W:
			return writer, true
		case interface{ Unwrap() http.ResponseWriter }:
			w = writer.Unwrap()
		default:
			return found, false
		}
	}
}

// errorWriterOf returns the ErrorWriter of a request, or nil. A middleware may have replaced either the writer or the context.
func (a *API[C]) errorWriterOf(c C) *ErrorWriter {
	if writer, ok := c.Get(entry.ErrorWriterName).(*ErrorWriter); ok {
		return writer
	}
	return findErrorWriter(a.router.Response(c))
}

// HasFailure reports whether a function has failed, so that the error handler must not run again. w may be nil.
func (w *ErrorWriter) HasFailure() bool { return w.loadFailure() != nil }

func (w *ErrorWriter) loadFailure() *failure {
	if w == nil {
		return nil
	}
	return w.failure.Load()
}

// failureToSend returns the failure whose response the client must get, or nil.
func (w *ErrorWriter) failureToSend() *failure {
	failed := w.failure.Load()
	if failed == nil || failed.isWrapped || w.isFinished.Load() {
		return nil
	}
	if isTimeout(w.status) && w.status != failed.status && w.loadCause() == nil {
		return nil // a timeout middleware has responded, which shows the guard that other middlewares still run
	}
	return failed
}

func (w *ErrorWriter) loadCause() error {
	if stored := w.cause.Load(); stored != nil {
		return *stored
	}
	return nil
}

// Unwrap lets http.ResponseController find the original writer.
func (w *ErrorWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WriteHeader implements http.ResponseWriter. It also holds a success back that the API's handler has not written,
// because some error handlers respond to errors with 200.
func (w *ErrorWriter) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		isForeign := !w.hasReachedHandler.Load() || w.cause.Load() != nil
		w.status = status
		w.isHeld = isForeign && w.mayReplace()
		if w.failureToSend() != nil {
			w.isHeld = true
		}
	}
	if !w.isHeld {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *ErrorWriter) mayReplace() bool {
	return w.api != nil && !w.isFinished.Load() && w.api.ownerOf(w.r) != ownerApplication
}

// Fail records the error that a middleware has returned.
func (w *ErrorWriter) Fail(err error) { w.cause.Store(&err) }

// Write implements http.ResponseWriter.
func (w *ErrorWriter) Write(p []byte) (int, error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	free := maxHeldBody - len(w.body)
	canHold := len(p) <= free || w.cause.Load() != nil || w.failureToSend() != nil
	if w.isHeld && canHold {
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
	isUnsent := w.isHeld || w.status == 0
	if failed := w.failureToSend(); failed != nil && isUnsent {
		w.finishFailure(failed)
		return
	}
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
	if w.api == nil {
		return nil
	}
	cause := w.loadCause()
	who := w.api.ownerOf(w.r)
	written := readError(w.Header(), w.body)
	coding := w.Header().Get("Content-Encoding")
	routerStatus, routerMessage := entry.RouterStatus(cause)
	_, isRuntimeError := errors.AsType[*runtime.Error](cause)
	switch {
	case w.status < http.StatusBadRequest:
		return responseTo(w.r, who, cause)
	case written.Type != "", coding != "" && coding != "gzip":
		return nil
	case strings.HasSuffix(w.r.URL.Path, "/oauth/tokens"): // its errors have the form of OAuth
		return nil
	case isRuntimeError, routerStatus != 0 && w.status == http.StatusInternalServerError: // the application's handler does not know this error
		return responseTo(w.r, who, cause)
	}
	return statusError(w.r, who, w.status, cmp.Or(routerMessage, written.Message, http.StatusText(w.status)), cause)
}

// readError returns the message in a body of text or JSON. The result has a type only if the body has Iceberg's form.
func readError(header http.Header, body []byte) entry.Choice {
	if header.Get("Content-Encoding") == "gzip" {
		if decompressed, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
			if body, err = io.ReadAll(io.LimitReader(decompressed, maxHeldBody)); err != nil {
				return entry.Choice{}
			}
		}
	}
	var iceberg struct {
		Error struct{ Type, Message string }
	}
	if json.Unmarshal(body, &iceberg) == nil && iceberg.Error.Type != "" {
		return entry.Choice{Type: iceberg.Error.Type, Message: iceberg.Error.Message}
	}
	if strings.HasPrefix(header.Get("Content-Type"), "text/plain") {
		return entry.Choice{Message: strings.TrimSpace(string(body))}
	}
	var texts struct{ Message, Detail, Error string }
	_ = json.Unmarshal(body, &texts) // members of other types stay empty
	return entry.Choice{Message: cmp.Or(texts.Message, texts.Detail, texts.Error, iceberg.Error.Message)}
}
