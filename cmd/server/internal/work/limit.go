// Package work limits the bytes on which a server works at the same time, and so its memory.
//
// Half of a limit is for request bodies, and half for the metadata that handlers read and write. A request reserves
// them in this order, so two requests never wait for each other.
package work

import (
	"context"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/onceberg/onceberg/runtime"
)

const (
	// smallSize is the size up to which bodies and metadata need no reservation.
	smallSize = 64 << 10
	// maxWait is how long a request waits for a reservation.
	maxWait = 2 * time.Second
	// slowAfter is the time after which a client that still sends or reads is slow. It is shorter than maxWait, so that
	// a request behind a slow client still gets its reservation.
	slowAfter = time.Second
)

// Limit is the allowance of a server. It is safe for concurrent use.
type Limit struct {
	bodies, metadata *semaphore.Weighted
	// slowBodies is the part of bodies that slow senders may keep.
	slowBodies *semaphore.Weighted
	// largest is the largest reservation. Larger work counts as this size, so that it can run too.
	largest int64
}

// NewLimit returns an allowance of the given number of bytes.
func NewLimit(bytes int64) *Limit {
	quarter := max(bytes/4, 1)
	return &Limit{
		bodies: semaphore.NewWeighted(2 * quarter), metadata: semaphore.NewWeighted(2 * quarter),
		slowBodies: semaphore.NewWeighted(quarter), largest: quarter,
	}
}

// Handler returns a handler whose requests count against the limit. maxBody is the largest body that next accepts. If a
// body does not fit the limit, reading it fails with a *runtime.Error that has the status 503.
func (l *Limit) Handler(next http.Handler, maxBody int64) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		reserved := &reservation{limit: l}
		r = r.WithContext(context.WithValue(r.Context(), reservationKey{}, reserved))
		if r.ContentLength > smallSize || r.ContentLength < 0 {
			body := newLimitedBody(w, r, reserved, maxBody)
			defer body.finish()
			r.Body = body
		}
		defer reserved.release()
		next.ServeHTTP(releasingWriter{w, reserved}, r)
	})
}

// Reserve reserves bytes for metadata until the request of ctx ends. Call it before the request has changed anything:
// the error is a 503 that lets the client retry. Without [Limit.Handler], Reserve has no effect.
//
// Only the first reservation of a request can wait or fail. Later calls increase it to size, if the limit allows that.
func Reserve(ctx context.Context, size int64) error {
	r, ok := ctx.Value(reservationKey{}).(*reservation)
	if !ok || size <= smallSize {
		return nil
	}
	return r.grow(ctx, r.limit.metadata, &r.metadata, size)
}

type reservationKey struct{}

// reservation has the bytes that one request holds.
type reservation struct {
	limit *Limit

	mu             sync.Mutex
	body, metadata int64
	released       bool
	releaseTimer   *time.Timer
}

// grow increases held, the request's part of pool, to size.
func (r *reservation) grow(ctx context.Context, pool *semaphore.Weighted, held *int64, size int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	more := min(size, r.limit.largest) - *held
	switch {
	case more <= 0 || r.released:
	case pool.TryAcquire(more):
		*held += more
	case *held == 0:
		waiting, cancel := context.WithTimeout(ctx, maxWait)
		defer cancel()
		if pool.Acquire(waiting, more) != nil {
			return busyError()
		}
		*held = more
	}
	return nil
}

func (r *reservation) release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.releaseTimer != nil {
		r.releaseTimer.Stop()
	}
	if r.body+r.metadata > 0 {
		r.limit.bodies.Release(r.body)
		r.limit.metadata.Release(r.metadata)
	}
	r.body, r.metadata, r.released = 0, 0, true
}

func busyError() *runtime.Error {
	return &runtime.Error{
		Status: http.StatusServiceUnavailable, RetryAfter: time.Second, NotApplied: true,
		Message: "The server is busy with other large requests (limits.work); this attempt has changed nothing",
	}
}

// releasingWriter ends the reservation of a client that reads its response slowly. The response continues,
// because its change is applied.
type releasingWriter struct {
	http.ResponseWriter
	reserved *reservation
}

// Write implements io.Writer.
func (w releasingWriter) Write(p []byte) (int, error) {
	r := w.reserved
	r.mu.Lock()
	if r.releaseTimer == nil && r.body+r.metadata > 0 {
		r.releaseTimer = time.AfterFunc(slowAfter, r.release)
	}
	r.mu.Unlock()
	return w.ResponseWriter.Write(p)
}

// Unwrap returns the writer for http.ResponseController.
func (w releasingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
