// Package work bounds a server's memory use by limiting how many bytes it processes at once. Start
// with [Limit.Handler] and [Reserve].
//
// Half of a limit is for request bodies, and half for the metadata and scan plans that handlers
// read and write. The server holds several copies of those bytes. Other large responses exist in a
// single copy, and may together use up to the limit again.
//
// A request reserves in a fixed order: body, decoded body, plan, compressed file, metadata,
// response. Two requests can therefore block each other only if both grow an existing reservation,
// in which case one of them gets a 503. Plans also count as metadata, but always leave room for the
// largest reservation.
package work

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/onceberg/onceberg/runtime"
)

const (
	// DefaultLimit is the default for [NewLimit], in bytes. It suits a process with 1 GiB of
	// memory.
	DefaultLimit = 128 << 20
	// maxLimit caps a limit, so that its multiples don't overflow.
	maxLimit = 1 << 60
	// smallSize is the size up to which bodies and metadata need no reservation.
	smallSize = 64 << 10
	// maxWait is how long a request waits for a reservation.
	maxWait = 2 * time.Second
	// slowAfter is how long a client may take to send its body before it counts as slow. It is
	// shorter than maxWait, so that a request queued behind a slow client still gets its
	// reservation.
	slowAfter = time.Second
)

// Limit is a server's memory budget. It is safe for concurrent use.
type Limit struct {
	bodies, metadata *semaphore.Weighted
	// slowBodies is the share of bodies that slow senders may hold.
	slowBodies *semaphore.Weighted
	// decoded covers the Go values decoded from bodies, and compressed covers files being
	// decompressed.
	decoded, compressed *semaphore.Weighted
	// oversized admits one request at a time whose metadata exceeds the entire metadata pool.
	oversized *semaphore.Weighted
	// plans is the share of metadata that scan planning may use.
	plans *semaphore.Weighted
	// responses covers responses that aren't already covered by a metadata reservation.
	responses *semaphore.Weighted
	// waiting is the number of requests waiting for a reservation.
	waiting atomic.Int64
	// largest caps a single reservation. Larger work is charged this much, so that it can still
	// run.
	largest int64

	mu sync.Mutex
	// readers counts the responses sending each buffer. All loads of a cached table share one.
	readers map[sharedText]int
}

type sharedText struct {
	start *byte
	size  int64
}

// NewLimit returns a budget of the given number of bytes.
func NewLimit(bytes int64) *Limit {
	quarter := max(min(bytes, maxLimit)/4, 1)
	return &Limit{
		bodies: semaphore.NewWeighted(2 * quarter), metadata: semaphore.NewWeighted(2 * quarter),
		slowBodies: semaphore.NewWeighted(quarter), largest: quarter,
		plans: semaphore.NewWeighted(quarter), responses: semaphore.NewWeighted(4*quarter + connectionSize),
		decoded: semaphore.NewWeighted(quarter), compressed: semaphore.NewWeighted(quarter), oversized: semaphore.NewWeighted(1),
		readers: map[sharedText]int{},
	}
}

// Handler wraps next so that its requests count against the limit. maxBody is the largest body that
// next accepts. If a body doesn't fit in the limit, reading it fails with a 503 *runtime.Error.
func (l *Limit) Handler(next http.Handler, maxBody int64) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		reserved := &reservation{limit: l}
		r = r.WithContext(context.WithValue(r.Context(), reservationKey{}, reserved))
		if r.ContentLength > smallSize || r.ContentLength < 0 {
			body := newLimitedBody(w, r, reserved, maxBody)
			defer body.finish()
			r.Body = body
		}
		defer reserved.end()
		response := &limitedResponse{ResponseWriter: w, request: r, reserved: reserved, rejectable: r.Method == http.MethodGet}
		defer response.stopWatching()
		next.ServeHTTP(response, r)
		response.sendPrefix()
	})
}

// acquire takes size bytes from pool, or returns a 503 after timeout.
func (l *Limit) acquire(ctx context.Context, pool *semaphore.Weighted, size int64, timeout time.Duration) error {
	if pool.TryAcquire(size) {
		return nil
	}
	l.waiting.Add(1)
	defer l.waiting.Add(-1)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if pool.Acquire(ctx, size) != nil {
		return BusyError()
	}
	return nil
}

// reserveResponse reserves memory for a response body. A buffer shared by several responses is
// counted once.
func (l *Limit) reserveResponse(ctx context.Context, text []byte) (release func(), _ error) {
	shared := sharedText{&text[0], min(int64(len(text)), 2*l.largest)}
	if err := l.acquire(ctx, l.responses, shared.size+connectionSize, maxWait); err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.readers[shared]++; l.readers[shared] > 1 {
		l.responses.Release(shared.size)
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.readers[shared]--; l.readers[shared] == 0 {
			delete(l.readers, shared)
			l.responses.Release(shared.size)
		}
		l.responses.Release(connectionSize)
	}, nil
}

type reservationKey struct{}

// reservationOf returns ctx's reservation, or nil outside [Limit.Handler] and [Hold].
func reservationOf(ctx context.Context) *reservation {
	r, _ := ctx.Value(reservationKey{}).(*reservation)
	return r
}

// reservation tracks the bytes that one request holds.
type reservation struct {
	limit *Limit

	mu                            sync.Mutex
	body, decoded, plan, metadata int64
	oversized                     int64
	// committed is the sum of commitSizes.
	committed   int64
	commitSizes map[string]int64
	released    bool
}

// grow raises *held, the request's share of pool, to size.
func (r *reservation) grow(ctx context.Context, pool *semaphore.Weighted, held *int64, size int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	more := min(size, r.limit.largest) - *held
	if more <= 0 || r.released {
		return nil
	}
	if err := r.limit.acquire(ctx, pool, more, maxWait); err != nil {
		return err
	}
	*held += more
	return nil
}

// covers reports whether the plan and metadata reservations already account for a response of the
// given size.
func (r *reservation) covers(size int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return size <= 2*(r.plan+r.metadata) // the response replaces the other copies
}

func (r *reservation) holdsAny() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.body+r.decoded+r.plan+r.metadata > 0
}

// release frees the request's bytes. An oversized request keeps its slot until it ends, because its
// response is just as large.
func (r *reservation) release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.body+r.decoded+r.plan+r.metadata > 0 {
		r.limit.decoded.Release(r.decoded)
		r.limit.plans.Release(r.plan)
		r.limit.bodies.Release(r.body)
		r.limit.metadata.Release(r.plan + r.metadata)
	}
	r.body, r.decoded, r.plan, r.metadata, r.released = 0, 0, 0, 0, true
}

// end frees everything that the request holds.
func (r *reservation) end() {
	r.release() // no other method changes oversized after this
	if r.oversized > 0 {
		r.limit.oversized.Release(r.oversized)
	}
}

const busyMessage = "The server is busy with other large requests (limits.work); this attempt changed nothing"

// errLimit is the cause of BusyError. A 503 is logged only if it has a cause.
var errLimit = errors.New("large requests are using all the memory that limits.work allows")

// BusyError returns the 503 for a request that does not fit the limit.
func BusyError() error {
	return &runtime.Error{
		Status: http.StatusServiceUnavailable, RetryAfter: time.Second, NotApplied: true,
		Message: busyMessage, Cause: errLimit,
	}
}
