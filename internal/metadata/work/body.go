package work

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"
)

// The server keeps draining a rejected body as long as drainChunk bytes arrive every drainTimeout.
const (
	drainChunk   = 512 << 10
	drainTimeout = 10 * time.Second
)

// limitedBody is a request body that reserves its full size once more than smallSize bytes have
// arrived. If bodies reserved memory incrementally, partial bodies could exhaust the limit and none
// would finish.
type limitedBody struct {
	io.ReadCloser
	ctx        context.Context
	connection *http.ResponseController
	header     http.Header // response header
	reserved   *reservation
	size       int64 // Content-Length, or the maximum if unknown
	received   int64
	slowTimer  *time.Timer

	mu    sync.Mutex
	state bodyState
}

type bodyState int

const (
	arriving       bodyState = iota
	arrivingSlowly           // counted in Limit.slowBodies
	ended
	rejected    // failed to get a reservation
	interrupted // slow while Limit.slowBodies was full
)

func newLimitedBody(w http.ResponseWriter, r *http.Request, reserved *reservation, maxBody int64) *limitedBody {
	size := r.ContentLength
	if size < 0 {
		size = maxBody
	}
	return &limitedBody{
		ReadCloser: r.Body, ctx: r.Context(), connection: http.NewResponseController(w), header: w.Header(),
		reserved: reserved, size: size,
	}
}

// Read implements io.Reader.
func (b *limitedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	wasSmall := b.received <= smallSize
	if b.received += int64(n); wasSmall && b.received > smallSize {
		if b.reserved.grow(b.ctx, b.reserved.limit.bodies, &b.reserved.body, b.size) != nil {
			b.end(rejected)
			return 0, BusyError()
		}
		b.slowTimer = time.AfterFunc(slowAfter, b.markSlow)
	}
	if err != nil && b.end(ended) != ended {
		// An interrupted read would cancel all later requests on this connection.
		b.header.Set("Connection", "close")
		return 0, BusyError()
	}
	return n, err
}

func (b *limitedBody) weight() int64 { return min(b.size, b.reserved.limit.largest) }

// markSlow counts the body as slow. If slow bodies have already used up their share, it makes Read
// fail.
func (b *limitedBody) markSlow() {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.state != arriving:
	case b.reserved.limit.slowBodies.TryAcquire(b.weight()):
		b.state = arrivingSlowly
	default:
		b.state = interrupted
		_ = b.connection.SetReadDeadline(time.Now()) // fails only if the connection is closed
	}
}

// end sets the final state if the body is still arriving, and returns the final state.
func (b *limitedBody) end(state bodyState) bodyState {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.state == arrivingSlowly {
		b.reserved.limit.slowBodies.Release(b.weight())
	}
	if b.state == arriving || b.state == arrivingSlowly {
		b.state = state
	}
	return b.state
}

// finish runs after the handler and drains the rest of a rejected body. Many clients read the
// response only after sending everything, and would otherwise see a broken connection instead of
// the 503.
func (b *limitedBody) finish() {
	if b.slowTimer != nil {
		b.slowTimer.Stop()
	}
	if b.end(ended) == ended {
		return
	}
	for left := b.size; left > 0 && b.connection.SetReadDeadline(time.Now().Add(drainTimeout)) == nil; left -= drainChunk {
		if _, err := io.CopyN(io.Discard, b.ReadCloser, drainChunk); err != nil {
			return // net/http closes the connection unless the body was fully read
		}
	}
}
