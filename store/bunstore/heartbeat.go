package bunstore

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/store"
)

const (
	heartbeatPeriod  = 750 * time.Millisecond
	heartbeatTimeout = 3 * time.Second
	// sendTimeout limits a heartbeat, including retries.
	sendTimeout = 10 * time.Second
	// resendDelay is how long a heartbeat may take before it is also sent through the pool.
	resendDelay = heartbeatPeriod
)

// heartbeats tells other nodes that this store's attempts are alive. A single row lists the tokens
// of all running attempts, so an attempt that failed to release its key still loses it by dropping
// off the list. Heartbeats don't touch the reservations themselves, because a REPEATABLE READ
// transaction could then no longer finalize them.
type heartbeats struct {
	s    *Store
	key  string // key of the heartbeat row; not a UUID
	conn *heartbeatConn

	mu      sync.Mutex
	running map[*reservation]context.CancelCauseFunc // value is nil until the key is acquired
	stop    func()                                   // stops the goroutines, which run while there are attempts
}

func newHeartbeats(s *Store) *heartbeats {
	return &heartbeats{
		s: s, key: "heartbeat-" + rand.Text(), conn: newHeartbeatConn(s.pool),
		running: map[*reservation]context.CancelCauseFunc{},
	}
}

// add includes an attempt in the heartbeats until remove is called, even if ctx is done first.
func (h *heartbeats) add(ctx context.Context, r *reservation) (remove func()) {
	r.monitored = h.conn.acquire(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.running) == 0 {
		h.stop = h.start()
	}
	h.running[r] = nil
	return func() {
		h.mu.Lock()
		delete(h.running, r)
		isLast := len(h.running) == 0
		stop := h.stop
		h.mu.Unlock()
		if isLast {
			stop()
		}
		if r.monitored {
			h.conn.release()
		}
	}
}

// watch arranges for cancel to be called with store.ErrLeaseLost if another attempt takes over r's
// key.
func (h *heartbeats) watch(r *reservation, cancel context.CancelCauseFunc) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running[r] = cancel
}

func (h *heartbeats) start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	first := time.AfterFunc(heartbeatPeriod, func() {
		defer close(done)
		var background sync.WaitGroup
		defer background.Wait()
		background.Go(func() { repeat(ctx, func() { h.cancelLostAttempts(ctx) }) })
		repeat(ctx, func() {
			if !h.hasSlowAttempt() {
				return
			}
			if err := h.send(ctx, &background); err != nil && ctx.Err() == nil {
				h.s.logger.DebugContext(ctx, "heartbeat failed", "error", err)
			}
		})
	})
	return func() {
		cancel()
		if !first.Stop() {
			<-done
		}
	}
}

// repeat calls f immediately and then every heartbeatPeriod until ctx is done.
func repeat(ctx context.Context, f func()) {
	tick := time.NewTicker(heartbeatPeriod)
	defer tick.Stop()
	for ctx.Err() == nil {
		f()
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

func (h *heartbeats) attempts() map[*reservation]context.CancelCauseFunc {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.running)
}

func (h *heartbeats) tokens() (tokens []string) {
	for r := range h.attempts() {
		tokens = append(tokens, string(r.claim.Token))
	}
	return tokens
}

// isSlow reports whether the attempt has run long enough to need heartbeats. Until then, its row's
// creation time shows that it is alive.
func (r *reservation) isSlow() bool { return time.Since(r.started) > heartbeatPeriod/3 }

func (h *heartbeats) hasSlowAttempt() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(h.attempts())), (*reservation).isSlow)
}

// send writes one heartbeat covering all attempts. The caller must eventually wait for background.
// send doesn't wait itself, because some drivers return from a canceled call only at its deadline,
// and the next heartbeat is due before then.
func (h *heartbeats) send(ctx context.Context, background *sync.WaitGroup) error {
	ctx, cancel := context.WithTimeout(ctx, h.s.sendTimeout)
	defer cancel()
	write := func(ctx context.Context, conn sqlpool.Conn) error {
		tokens := strings.Join(h.tokens(), " ")
		a := reservationRow(store.Claim{Key: h.key, Token: "none", Lease: h.s.heartbeatTimeout, Retain: time.Minute, Audit: tokens})
		_, err := h.s.change(ctx, conn, h.s.statements.heartbeat, a)
		return err
	}
	if h.s.dialect != sqldialect.SQLite {
		// A firewall may have dropped the connection, or a pooler may have no free session. If the
		// heartbeat is overdue, also send it through the pool until ctx is done. That bypasses a
		// dropped connection, and holds a place in the pooler's queue.
		background.Go(func() {
			if wait.For(ctx, h.s.resendDelay) == nil {
				repeat(ctx, func() { _ = write(ctx, h.s.writer) })
			}
		})
	}
	return sqldialect.Retry(ctx, h.s.isRetryable, func() error { return h.conn.use(ctx, write) })
}

// cancelLostAttempts cancels handlers whose results can no longer be committed. Such a handler
// would otherwise run concurrently with its retry and block it with row locks. The check goes
// through the main pool, because correctness doesn't depend on it.
func (h *heartbeats) cancelLostAttempts(ctx context.Context) {
	for r, cancel := range h.attempts() {
		if cancel != nil && r.isSlow() && errors.Is(r.checkHeld(ctx), store.ErrLeaseLost) {
			cancel(store.ErrLeaseLost)
		}
	}
}
