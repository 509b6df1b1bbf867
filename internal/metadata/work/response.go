package work

import (
	"net/http"
	"sync"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

const (
	// A response is overdue after readingTime plus one second per readingRate bytes.
	readingTime = 5 * time.Second
	readingRate = 1 << 20
	// connectionSize is reserved for a large response's buffers and compressor.
	connectionSize = 512 << 10
	// maxPrefix is how many bytes a response holds back until it is clear whether large metadata
	// follows.
	maxPrefix = 4 << 10
)

// limitedResponse charges a large response against the limit until the client has read it. While
// other requests are waiting for memory, it disconnects a client whose response is overdue.
type limitedResponse struct {
	http.ResponseWriter
	request  *http.Request
	reserved *reservation
	// rejectable is true while the response can still be replaced by a 503, because the request
	// changed nothing and nothing has been sent. Until then, status and prefix buffer the start of
	// the response.
	rejectable bool
	status     int
	prefix     []byte
	rejection  error

	mu        sync.Mutex
	timer     *time.Timer
	due       time.Time
	uncounted bool
	finished  bool
}

// WriteHeader implements http.ResponseWriter.
func (w *limitedResponse) WriteHeader(status int) {
	if w.status = status; !w.rejectable {
		w.ResponseWriter.WriteHeader(status)
	}
}

// Write implements io.Writer.
func (w *limitedResponse) Write(p []byte) (int, error) {
	if w.rejection != nil {
		return 0, w.rejection
	}
	if w.rejectable && len(w.prefix)+len(p) <= maxPrefix {
		w.prefix = append(w.prefix, p...)
		return len(p), nil
	}
	isLarge, uncounted := len(p) > smallSize, false
	if isLarge && (w.rejectable || !w.reserved.covers(int64(len(p)))) {
		release, err := w.reserved.limit.reserveResponse(w.request.Context(), p)
		if uncounted = err != nil; uncounted && w.rejectable {
			w.rejectable, w.rejection = false, err
			runtime.WriteError(w.ResponseWriter, w.request, err)
			return 0, err
		}
		if err == nil {
			defer release()
		}
		if w.rejectable { // from here on, a read holds only its response
			w.reserved.release()
		}
	}
	if isLarge || w.reserved.holdsAny() {
		w.watch(len(p), uncounted)
	}
	w.sendPrefix()
	return w.ResponseWriter.Write(p)
}

func (w *limitedResponse) sendPrefix() {
	if !w.rejectable {
		return
	}
	w.rejectable = false
	if w.status != 0 {
		w.ResponseWriter.WriteHeader(w.status)
	}
	if len(w.prefix) > 0 {
		_, _ = w.ResponseWriter.Write(w.prefix) // fails only if the client has disconnected
	}
}

// watch extends the client's deadline to allow for size more bytes.
func (w *limitedResponse) watch(size int, uncounted bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer == nil {
		w.due, w.timer = time.Now().Add(readingTime), time.AfterFunc(readingTime, w.disconnectIfOverdue)
	}
	w.due = w.due.Add(time.Duration(size) * time.Second / readingRate)
	w.uncounted = w.uncounted || uncounted
}

func (w *limitedResponse) disconnectIfOverdue() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.finished {
		return
	}
	if time.Now().After(w.due) && (w.uncounted || w.reserved.limit.waiting.Load() > 0) {
		// This fails only if the connection is already closed.
		_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now())
	}
	w.timer.Reset(maxWait / 4) // recheck before a waiting request times out
}

func (w *limitedResponse) stopWatching() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.finished = true; w.timer != nil {
		w.timer.Stop()
	}
}

// FlushError flushes the response, for http.ResponseController.
func (w *limitedResponse) FlushError() error {
	w.sendPrefix()
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Flush implements http.Flusher.
func (w *limitedResponse) Flush() { _ = w.FlushError() }

// Unwrap returns the underlying writer, for http.ResponseController.
func (w *limitedResponse) Unwrap() http.ResponseWriter { return w.ResponseWriter }
