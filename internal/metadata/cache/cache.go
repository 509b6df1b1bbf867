// Package cache keeps the most recently used metadata files of a catalog in memory.
package cache

import (
	"container/list"
	"context"
	"sync"
	"time"
)

const (
	// DefaultSize is the default limit of a cache in bytes.
	DefaultSize = 128 << 20
	// itemOverhead estimates the bytes that an item needs besides its value.
	itemOverhead = 1 << 10
	// maxSharedWait is how long requests wait for the read of another request, which may have stalled.
	maxSharedWait = 3 * time.Second
)

// Key identifies one version of a file. The cache holds one version for each Slot.
type Key[S comparable] interface {
	comparable
	Slot() S
}

// Cache holds values by their keys. It never decides which file is current: each request reads that from the database. So
// nodes need not tell each other about changes. It is safe for concurrent use.
type Cache[S comparable, K Key[S], V any] struct {
	limit  int64
	sizeOf func(V) int64

	mu    sync.Mutex
	size  int64
	slots map[S]*list.Element
	// recent has the items, the most recently used first.
	recent  list.List
	pending map[K]*pendingRead[V]
}

type item[K, V any] struct {
	key   K
	value V
	size  int64
}

// pendingRead lets concurrent requests for one key wait for the same read. If that read has not ended after maxSharedWait,
// it may be stuck, so one of the waiting requests starts another. The older read continues, because it may only be slow.
// The waiting requests get the value of the first read that succeeds. They get an error only if all reads have failed.
type pendingRead[V any] struct {
	// started is the start of the latest read, and running is the number of reads that have not ended.
	started time.Time
	running int
	done    chan struct{}
	// The next fields are set before done is closed. shared is false if the last read has panicked, or has failed after its
	// own request ended. That failure says nothing about the file, so the waiting requests try again.
	value  V
	err    error
	shared bool
}

// New returns a cache for at most limit bytes. sizeOf returns the bytes of a value.
func New[S comparable, K Key[S], V any](limit int64, sizeOf func(V) int64) *Cache[S, K, V] {
	return &Cache[S, K, V]{limit: limit, sizeOf: sizeOf, slots: map[S]*list.Element{}, pending: map[K]*pendingRead[V]{}}
}

// Get returns a cached value, or the result of read. Concurrent requests for a key share one read.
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
			return read() // fails at once, with the error that the storage has for this case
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
	shared := false // also after a panic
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
	size := itemOverhead + c.sizeOf(value) // before the lock, because sizeOf may parse the value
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

// Remove frees the memory of a slot.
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
