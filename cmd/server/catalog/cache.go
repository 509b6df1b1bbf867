package catalog

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/views"
)

// DefaultCacheSize is the default of Config.CacheSize.
const DefaultCacheSize = 128 << 20

const (
	// itemOverhead estimates the bytes that an item of the cache needs besides its metadata.
	itemOverhead = 1 << 10
	// maxSharedWait is how long requests wait for the read of another request, which may have stalled.
	maxSharedWait = 3 * time.Second
)

// content is the content of a metadata file: a table or a view. Requests share it and must not change it.
type content struct {
	table *tables.Table
	view  *views.View
}

func (c content) text() []byte {
	if c.table != nil {
		return c.table.Metadata
	}
	return c.view.Metadata
}

func (c content) size() int64 {
	if c.table != nil {
		return itemOverhead + c.table.Size()
	}
	return itemOverhead + int64(cap(c.view.Metadata))
}

// cacheKey identifies the metadata file of one version of a table or view.
//
// The location would be enough for the files that the catalog writes. But a user can repair a file and register it again,
// also on another node. The entry then has a new ID or version.
type cacheKey struct {
	location string
	entryID  string
	version  int64
	// fingerprint is zero for a file in an object store.
	fingerprint files.Fingerprint
}

// cacheSlot is the place of a file in the cache. An entry has two slots, for even and odd versions: loads need the previous
// version until the transaction of a commit has ended. Older versions would only displace other tables.
type cacheSlot struct {
	entryID string
	odd     bool
}

func (k cacheKey) slot() cacheSlot { return cacheSlot{k.entryID, k.version%2 != 0} }

type cacheItem struct {
	key cacheKey
	content
}

// pendingRead is a read whose result concurrent requests share.
type pendingRead struct {
	started time.Time
	done    chan struct{}
	// These are set before done is closed. shared is false if the read has ended with the context of its request.
	content content
	err     error
	shared  bool
}

// metadataCache holds the most recently used metadata files. It never decides which file is current: each request reads
// the entry from the database. So nodes need not tell each other about changes.
type metadataCache struct {
	limit int64

	mu      sync.Mutex
	size    int64
	items   *simplelru.LRU[cacheSlot, cacheItem]
	pending map[cacheKey]*pendingRead
}

// newMetadataCache returns a cache for at most limit bytes.
func newMetadataCache(limit int64) *metadataCache {
	c := &metadataCache{limit: limit, pending: map[cacheKey]*pendingRead{}}
	c.items, _ = simplelru.NewLRU(math.MaxInt, func(_ cacheSlot, item cacheItem) { c.size -= item.size() }) // the count is valid
	return c
}

// get returns a cached file, or the result of read. Concurrent requests for a file share one read.
func (c *metadataCache) get(ctx context.Context, key cacheKey, read func() (content, error)) (content, error) {
	for {
		c.mu.Lock()
		if item, ok := c.items.Get(key.slot()); ok && item.key == key {
			c.mu.Unlock()
			return item.content, nil
		}
		other := c.pending[key]
		if other == nil || time.Since(other.started) >= maxSharedWait {
			own := &pendingRead{started: time.Now(), done: make(chan struct{})}
			c.pending[key] = own
			c.mu.Unlock()
			c.runRead(ctx, key, own, read)
			return own.content, own.err
		}
		c.mu.Unlock()
		select {
		case <-other.done:
			if other.shared {
				return other.content, other.err
			}
		case <-time.After(maxSharedWait - time.Since(other.started)):
		case <-ctx.Done():
			return read() // fails at once, with the error that the storage has for this case
		}
	}
}

func (c *metadataCache) runRead(ctx context.Context, key cacheKey, p *pendingRead, read func() (content, error)) {
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.pending[key] == p {
			delete(c.pending, key)
		}
		close(p.done)
	}()
	p.content, p.err = read()
	p.shared = p.err == nil || ctx.Err() == nil
	if p.err == nil {
		c.put(key, p.content)
	}
}

// put adds a file, unless it is larger than the whole cache.
func (c *metadataCache) put(key cacheKey, file content) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.items.Remove(key.slot())
	if file.size() > c.limit {
		return
	}
	c.items.Add(key.slot(), cacheItem{key, file})
	for c.size += file.size(); c.size > c.limit; {
		c.items.RemoveOldest()
	}
}

// remove frees the memory of a dropped table or view.
func (c *metadataCache) remove(e *database.Entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.items.Remove(cacheSlot{e.ID, false})
	c.items.Remove(cacheSlot{e.ID, true})
}
