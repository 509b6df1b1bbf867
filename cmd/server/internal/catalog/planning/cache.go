package planning

import (
	"container/list"
	"context"
	"crypto/sha256"
	"errors"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/work"
	"github.com/onceberg/onceberg/internal/wait"
)

const (
	// smallItem is the item size that a request's own reservation covers, so that small scans never
	// wait for large ones.
	smallItem = 512 << 10
	// itemOverhead is the estimated size of an empty item.
	itemOverhead = 1 << 10
	// maxIdle is how long the cache keeps an item after its last use.
	maxIdle = 5 * time.Minute
	// minIdle is how long a large item is protected from eviction after its last use. Otherwise two
	// scans that don't fit together would evict each other, and reread their manifests for every
	// part. minIdleAtEnd applies instead once the item's last part has been fetched.
	minIdle, minIdleAtEnd = 20 * time.Second, time.Second
	// pollInterval is the time between attempts to reserve memory.
	pollInterval = 20 * time.Millisecond
)

type cacheKey [sha256.Size]byte

// cache holds the indexes and file lists of running scans. An item counts toward the size from its
// first byte, even while it is being built.
//
// When the cache is full, only one request may wait for memory. The others fail and free what they
// hold, which prevents deadlock.
type cache struct {
	mu    sync.Mutex
	size  int64
	items map[cacheKey]*item
	// idle lists the items that have no users, oldest first.
	idle list.List
	// waiter is the one item that may wait for memory, until it is complete.
	waiter *item
	// largeRead is a semaphore held while a request has a large block or manifest list in memory.
	largeRead chan struct{}
}

// item holds either an index or a file list. Those fields and err are set before done is closed.
type item struct {
	index *scanIndex
	files *fileList
	err   error
	done  chan struct{}

	// scan is the key of the scan's index.
	key, scan cacheKey
	size      int64
	users     int
	idle      *list.Element
	idleSince time.Time
	// needed is true if a plan task refers to the item.
	needed bool
	// atEnd is true once a client has fetched the item's last part.
	atEnd bool
}

func newCache() *cache {
	return &cache{items: map[cacheKey]*item{}, largeRead: make(chan struct{}, 1)}
}

func (c *cache) remove(it *item) {
	if it.idle != nil {
		c.idle.Remove(it.idle)
	}
	if c.items[it.key] == it {
		delete(c.items, it.key)
	}
	c.size -= it.size
}

// evict removes expired items, then idle ones until another size bytes fit. A scan's own idle items
// can always be evicted, so it never waits for them.
func (c *cache) evict(size, capacity int64, scan cacheKey) (fits bool) {
	for e := c.idle.Front(); e != nil; {
		it := e.Value.(*item)
		age := time.Since(it.idleSince)
		if age < maxIdle && c.size+size <= capacity {
			break
		}
		if e = e.Next(); age >= minIdle || it.atEnd && age >= minIdleAtEnd || it.size <= capacity/4 || it.scan == scan {
			c.remove(it)
		}
	}
	return c.size+size <= capacity
}

// lease pins the cache items that one request is using.
type lease struct {
	cache    *cache
	capacity int64
	items    []*item
	// readsLarge is true while the request holds cache.largeRead.
	readsLarge bool
}

// get returns a cached item, or builds it. Concurrent requests share one call to build.
func (l *lease) get(ctx context.Context, key cacheKey, build func(*item) error) (*item, error) {
	for {
		it, isNew := l.use(key)
		if isNew {
			l.build(it, build)
			return it, it.err
		}
		select {
		case <-it.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		// Any other error may be specific to the request that built the item, so try again.
		if it.err == nil || fault.Is(it.err, fault.Unsupported) {
			return it, it.err
		}
	}
}

func (l *lease) use(key cacheKey) (_ *item, isNew bool) {
	c := l.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	c.evict(0, l.capacity, cacheKey{})
	it, exists := c.items[key]
	if !exists {
		it = &item{key: key, size: itemOverhead, done: make(chan struct{})}
		c.items[key] = it
		c.size += it.size
	}
	if it.users++; it.idle != nil {
		c.idle.Remove(it.idle)
		it.idle = nil
	}
	l.items = append(l.items, it)
	it.scan = l.items[0].key
	return it, !exists
}

func (l *lease) build(it *item, build func(*item) error) {
	it.err = errors.New("planning panicked")
	defer func() {
		c := l.cache
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.waiter == it {
			c.waiter = nil
		}
		if it.err != nil {
			c.remove(it)
			it.size, it.index, it.files = 0, nil, nil
		}
		close(it.done)
	}()
	it.err = build(it)
}

// reserve charges size bytes to the item being built, waiting for memory if it is allowed to.
func (l *lease) reserve(ctx context.Context, size int) error {
	for range work.MaxPlanWait / pollInterval {
		if ok, err := l.tryReserve(int64(size)); ok || err != nil {
			return err
		}
		if err := wait.For(ctx, pollInterval); err != nil {
			return err
		}
	}
	return work.BusyError()
}

// tryReserve makes one attempt to reserve memory. It returns false and no error if the request may
// wait.
func (l *lease) tryReserve(size int64) (ok bool, _ error) {
	c, it, total := l.cache, l.items[len(l.items)-1], size
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, held := range l.items {
		total += held.size
	}
	switch {
	case total > l.capacity:
		return false, l.tooLargeError()
	case c.evict(size, l.capacity, it.scan), it.size+size <= smallItem:
		it.size += size
		c.size += size
		return true, nil
	// Others may be holding memory while they wait for largeRead.
	case c.waiter != nil && c.waiter != it, l.readsLarge:
		return false, work.BusyError()
	}
	for e := c.idle.Front(); e != nil; e = e.Next() {
		// That scan's next request may need this request's share of limits.work.
		if !e.Value.(*item).atEnd {
			return false, work.BusyError()
		}
	}
	c.waiter = it
	return false, nil
}

func (l *lease) tooLargeError() error {
	return unsupportedError("it needs more than %d MiB of memory (half of limits.work)", l.capacity>>20)
}

// startLargeRead waits until no other request holds a large block or manifest list in memory.
func (l *lease) startLargeRead(ctx context.Context) error {
	select {
	case l.cache.largeRead <- struct{}{}:
		l.readsLarge = true
		return nil
	case <-time.After(work.MaxPlanWait):
		return work.BusyError()
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *lease) endLargeRead() {
	if l.readsLarge {
		l.readsLarge = false
		<-l.cache.largeRead
	}
}

// keep marks items to stay in the cache after the request ends.
func (l *lease) keep(items ...*item) {
	l.cache.mu.Lock()
	defer l.cache.mu.Unlock()
	for _, it := range items {
		it.needed = true
	}
}

func (l *lease) markEnd(it *item) {
	l.cache.mu.Lock()
	defer l.cache.mu.Unlock()
	it.atEnd = true
}

func (l *lease) release() {
	c := l.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, it := range l.items {
		switch it.users--; {
		case it.users > 0:
		case it.needed:
			it.idle, it.idleSince = c.idle.PushBack(it), time.Now()
		default:
			c.remove(it)
		}
	}
	l.items = nil
}
