package subrequest

import (
	"bytes"
	"context"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

// recorder buffers the response to a subrequest. Its status stays zero if the server writes
// nothing.
type recorder struct {
	status int
	header http.Header
	body   bytes.Buffer
}

func (a *recorder) Header() http.Header { return a.header }

func (a *recorder) WriteHeader(status int) {
	if a.status == 0 && status >= http.StatusOK {
		a.status = status
	}
}

func (a *recorder) Write(p []byte) (int, error) {
	a.WriteHeader(http.StatusOK)
	if !httpmsg.AllowsBody(a.status) {
		return 0, http.ErrBodyNotAllowed
	}
	return a.body.Write(p)
}

// Flush implements http.Flusher, without which Echo panics if a handler flushes.
func (a *recorder) Flush() { a.WriteHeader(http.StatusOK) }

// statusWriter reports a subrequest's status and headers as soon as they are written. It discards
// the body, which may be a large file or an endless stream.
type statusWriter struct {
	status int
	header http.Header
	ctx    context.Context
	report func(Response)
}

func (w *statusWriter) Header() http.Header { return w.header }

func (w *statusWriter) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status = status
		w.report((&recorder{status: status, header: w.header.Clone()}).toResponse(entry.SubrequestOf(w.ctx)))
	}
}

func (w *statusWriter) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	w.WriteHeader(http.StatusOK)
	return len(p), nil
}

// Flush implements http.Flusher, without which Echo panics if a handler flushes.
func (w *statusWriter) Flush() { w.WriteHeader(http.StatusOK) }
