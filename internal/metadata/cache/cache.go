// Package cache implements an in-memory LRU cache for a catalog's metadata files.
package cache

import (
	"container/list"
	"context"
	"sync"
	"time"
)

const (
	// DefaultSize is the default cache capacity in bytes.
	DefaultSize = 128 << 20
	// itemOverhead is the estimated size of an item excluding its value, in bytes.
	itemOverhead = 1 << 10
	// maxSharedWait is how long requests wait on another request's read before suspecting a stall.
	maxSharedWait = 3 * time.Second
)

// Key identifies one version of a file. The cache holds one version for each Slot.
type Key[S comparable] interface {
	comparable
	Slot() S
}

// Cache is a size-limited LRU cache. It never decides which file is current, since every request
// reads that from the database, so nodes need no invalidation protocol. It is safe for concurrent
// use.
type Cache[S comparable, K Key[S], V any] struct {
	limit  int64
	sizeOf func(V) int64

	mu    sync.Mutex
	size  int64
	slots map[S]*list.Element
	// recent lists the items, most recently used first.
	recent  list.List
	pending map[K]*pendingRead[V]
}

type item[K, V any] struct {
	key   K
	value V
	size  int64
}

// pendingRead lets concurrent requests for one key share a read. If the read hasn't finished after
// maxSharedWait, it may be stuck, so one of the waiters starts another; the older read continues in
// case it is merely slow. Waiters get the value of the first successful read, and get an error only
// if every read fails.
type pendingRead[V any] struct {
	// started is when the latest read began, and running is the number of unfinished reads.
	started time.Time
	running int
	done    chan struct{}
	// The following fields are set before done is closed. shared is false if the last read
	// panicked, or failed after its own request was canceled. Such a failure says nothing about the
	// file, so the waiters try again.
	value  V
	err    error
	shared bool
}

// New returns a cache that holds at most limit bytes, as measured by sizeOf.
func New[S comparable, K Key[S], V any](limit int64, sizeOf func(V) int64) *Cache[S, K, V] {
	return &Cache[S, K, V]{limit: limit, sizeOf: sizeOf, slots: map[S]*list.Element{}, pending: map[K]*pendingRead[V]{}}
}

// Get returns the cached value for key, or calls read and caches the result. Concurrent calls for
// the same key share one read.
func (c *Cache[S, K, V]) Get(ctx context.Context, key K, read func() (V, error)) (V, error) {
	for {
		c.mu.Lock()
		if element := c.slots[key.Slot()]; element != nil && c.itemOf(element).key == key {
			c.recent.MoveToFront(element)
			value := c.itemOf(element).value
			c.mu.Unlock()
			return value, nil
		}
		p := c.pending[key]
		if p == nil {
			p = &pendingRead[V]{done: make(chan struct{})}
			c.pending[key] = p
		}
		wait := maxSharedWait - time.Since(p.started)
		if p.running == 0 || wait <= 0 {
			p.started, p.running = time.Now(), p.running+1
			c.mu.Unlock()
			return c.runRead(ctx, key, p, read)
		}
		c.mu.Unlock()
		select {
		case <-p.done:
		case <-time.After(wait):
		case <-ctx.Done():
			return read() // fails immediately, with the storage's own cancellation error
		}
		c.mu.Lock()
		shared := p.shared
		c.mu.Unlock()
		if shared {
			return p.value, p.err
		}
	}
}

func (c *Cache[S, K, V]) runRead(ctx context.Context, key K, p *pendingRead[V], read func() (V, error)) (value V, err error) {
	shared := false // remains false if read panics
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if p.running--; c.pending[key] == p && (shared && err == nil || p.running == 0) {
			p.value, p.err, p.shared = value, err, shared
			delete(c.pending, key)
			close(p.done)
		}
	}()
	if value, err = read(); err == nil {
		c.Put(key, value)
	}
	shared = err == nil || ctx.Err() == nil
	return value, err
}

// Put adds a value, unless it is larger than the whole cache.
func (c *Cache[S, K, V]) Put(key K, value V) {
	size := itemOverhead + c.sizeOf(value) // outside the lock, since sizeOf may parse the value
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(key.Slot())
	if size > c.limit {
		return
	}
	c.slots[key.Slot()] = c.recent.PushFront(&item[K, V]{key, value, size})
	for c.size += size; c.size > c.limit; {
		c.removeLocked(c.itemOf(c.recent.Back()).key.Slot())
	}
}

// Remove evicts the value in slot, if any.
func (c *Cache[S, K, V]) Remove(slot S) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(slot)
}

func (c *Cache[S, K, V]) removeLocked(slot S) {
	if element := c.slots[slot]; element != nil {
		c.size -= c.itemOf(element).size
		c.recent.Remove(element)
		delete(c.slots, slot)
	}
}

func (*Cache[S, K, V]) itemOf(element *list.Element) *item[K, V] { return element.Value.(*item[K, V]) }
