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

// maxHeldBody is the largest body that an ErrorWriter inspects. A larger response passes through
// unchanged, unless middleware returned an error.
const maxHeldBody = 64 << 10

// ErrorWriter converts to Iceberg's format the error responses that middleware or the application's
// error handler writes for the API's routes. It buffers such a response until Finish. The API's
// handlers mark their own responses so that they pass straight through. They can't do that behind a
// writer with no Unwrap method, so Finish also recognizes responses that are already in Iceberg's
// format.
type ErrorWriter struct {
	http.ResponseWriter
	r   *http.Request
	api interface{ ownerOf(*http.Request) owner } // nil if all responses pass through

	// A handler behind timeout middleware accesses these from another goroutine.
	hasReachedHandler atomic.Bool
	isFinished        atomic.Bool
	cause             atomic.Pointer[error] // the error that middleware returned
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

// HasErrorWriter reports whether NewErrorWriter was called with c. A request gets a new context
// after each outer layer of a guard and then needs a new ErrorWriter, because that layer must have
// the final say on the response.
func HasErrorWriter(c Context) bool { return c.Get(entry.ErrorWriterName) != nil }

// findErrorWriter returns the unfinished ErrorWriter that w wraps. It returns nil if there is none,
// or if middleware hid it behind a writer with no Unwrap method.
func findErrorWriter(w http.ResponseWriter) *ErrorWriter {
	writer, ok := findWriter[*ErrorWriter](w)
	if ok && writer.isFinished.Load() {
		return findErrorWriter(writer.ResponseWriter)
	}
	return writer
}

// findWriter unwraps w until it finds a writer of type W.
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

// errorWriterOf returns a request's ErrorWriter, or nil. It checks both the context and the writer,
// because middleware may have replaced either.
func (a *API[C]) errorWriterOf(c C) *ErrorWriter {
	if writer, ok := c.Get(entry.ErrorWriterName).(*ErrorWriter); ok {
		return writer
	}
	return findErrorWriter(a.router.Response(c))
}

// HasFailure reports whether a function has failed, in which case the error handler must not run
// again. w may be nil.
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
		// Timeout middleware responded, which tells the guard that other middleware is still
		// running.
		return nil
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

// WriteHeader implements http.ResponseWriter. It also buffers a success that didn't come from the
// API's handler, because some error handlers report errors with 200.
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

// Fail records an error returned by middleware.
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

// release sends the buffered response unchanged.
func (w *ErrorWriter) release() {
	if w.isHeld {
		w.isHeld = false
		w.ResponseWriter.WriteHeader(w.status)
		if len(w.body) > 0 {
			_, _ = w.ResponseWriter.Write(w.body) // fails only if the client has disconnected
		}
	}
}

// Finish sends the buffered response, or its replacement in Iceberg's format. Later responses pass
// straight through, such as one from earlier middleware that recovers a panic.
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

// replacement returns the error to send instead of the buffered response, or nil.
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
	case strings.HasSuffix(w.r.URL.Path, "/oauth/tokens"): // these errors use the OAuth format
		return nil
	// The application's error handler doesn't recognize these errors.
	case isRuntimeError, routerStatus != 0 && w.status == http.StatusInternalServerError:
		return responseTo(w.r, who, cause)
	}
	return statusError(w.r, who, w.status, cmp.Or(routerMessage, written.Message, http.StatusText(w.status)), cause)
}

// readError extracts the message from a text or JSON body. Type is set only if the body is in
// Iceberg's format.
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
	_ = json.Unmarshal(body, &texts) // fields of other types stay empty
	return entry.Choice{Message: cmp.Or(texts.Message, texts.Detail, texts.Error, iceberg.Error.Message)}
}
