package database

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
)

const (
	// maxTurnWait and maxQueueLength bound the queue of changes to one entry.
	maxTurnWait    = 15 * time.Second
	maxQueueLength = 256
	// A node with a backlog starts each commit before other nodes notice its last one, and would
	// starve them. After more than longStreak consecutive turns spanning at least longStreakTime,
	// it pauses for about one turn to let them in.
	longStreak     = 8
	longStreakTime = time.Second
	longestPause   = 2 * time.Second
)

// turns holds a queue for each name that this process is currently changing.
type turns struct {
	mu     sync.Mutex
	queues map[string]*queue
}

type queue struct {
	length int           // protected by turns.mu
	turn   chan struct{} // full during a turn; protects the fields below

	streak      int
	streakStart time.Time
	lastTurn    time.Duration
}

// AwaitTurn waits until this process's earlier changes to a table or view have finished. The turn
// lasts until the transaction ends. Without turns, all but one of the concurrent changes would
// write their files in vain, or hold a connection while waiting for a lock. Call it before the
// transaction begins, and in sorted order if there are several names.
func (tx *Tx) AwaitTurn(ctx context.Context, namespace []string, name string) error {
	if tx.writer != nil { // the turn's holder may be waiting for this transaction
		return nil
	}
	key := EncodeNamespace(namespace) + "\x00" + name
	// A commit on another node may hold the entry's lock while it writes its files.
	tx.managed.RepeatAfterLockTimeout()
	return tx.managed.Hold(key, func() (func(), error) { return tx.turns.await(ctx, key) })
}

func (t *turns) await(ctx context.Context, key string) (release func(), err error) {
	q := t.join(key)
	if q == nil {
		return nil, fmt.Errorf("%w: %d changes are already queued for the same table or view", ErrBusy, maxQueueLength)
	}
	waiting, cancel := context.WithTimeout(ctx, maxTurnWait)
	defer cancel()
	select {
	case q.turn <- struct{}{}:
	case <-waiting.Done():
		t.leave(key, q)
		return nil, fmt.Errorf("%w: wait for earlier changes to the same table or view: %w", ErrBusy, waiting.Err())
	}
	q.pauseAfterStreak(ctx)
	start := time.Now()
	return func() {
		q.lastTurn = time.Since(start)
		<-q.turn
		t.leave(key, q)
	}, nil
}

func (q *queue) pauseAfterStreak(ctx context.Context) {
	if q.streak++; q.streak <= longStreak || time.Since(q.streakStart) < longStreakTime {
		return
	}
	_ = wait.For(ctx, min(q.lastTurn+q.lastTurn/4, longestPause))
	q.streak, q.streakStart = 0, time.Now()
}

// join adds the caller to key's queue, or returns nil if the queue is full.
func (t *turns) join(key string) *queue {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.queues[key]
	if q == nil {
		q = &queue{turn: make(chan struct{}, 1), streakStart: time.Now()}
		t.queues[key] = q
	}
	if q.length == maxQueueLength {
		return nil
	}
	q.length++
	return q
}

func (t *turns) leave(key string, q *queue) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if q.length--; q.length == 0 {
		delete(t.queues, key)
	}
}
