package work

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"
)

// The server reads the rest of a refused body as long as drainChunk bytes arrive within each drainTimeout.
const (
	drainChunk   = 512 << 10
	drainTimeout = 10 * time.Second
)

// limitedBody is a request body that reserves its whole size when more than smallSize bytes have arrived. If bodies
// reserved each part on arrival, incomplete bodies could fill the limit, and none would finish.
type limitedBody struct {
	io.ReadCloser
	ctx        context.Context
	connection *http.ResponseController
	header     http.Header // of the response
	reserved   *reservation
	size       int64 // announced, or else the largest possible size
	received   int64
	slowTimer  *time.Timer

	mu    sync.Mutex
	state bodyState
}

type bodyState int

const (
	arriving       bodyState = iota
	arrivingSlowly           // holds a part of Limit.slowBodies
	ended
	rejected    // got no reservation
	interrupted // is slow, and Limit.slowBodies is full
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
		b.header.Set("Connection", "close") // an interrupted read cancels all later requests of the connection
		return 0, BusyError()
	}
	return n, err
}

func (b *limitedBody) weight() int64 { return min(b.size, b.reserved.limit.largest) }

// markSlow counts the body as slow. If slow bodies have their share already, it makes Read fail.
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

// finish runs after the handler. It discards the rest of a refused body, because many clients read the response
// only after they have sent everything. They would otherwise see a broken connection and not the 503.
func (b *limitedBody) finish() {
	if b.slowTimer != nil {
		b.slowTimer.Stop()
	}
	if b.end(ended) == ended {
		return
	}
	for left := b.size; left > 0 && b.connection.SetReadDeadline(time.Now().Add(drainTimeout)) == nil; left -= drainChunk {
		if _, err := io.CopyN(io.Discard, b.ReadCloser, drainChunk); err != nil {
			return // net/http closes the connection unless the body has ended
		}
	}
}
