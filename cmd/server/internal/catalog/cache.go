package catalog

import (
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/cache"
)

// DefaultCacheSize is the default of Config.CacheSize.
const DefaultCacheSize = cache.DefaultSize

// cacheKey identifies the metadata file of one version of a table or view.
//
// The location alone would be enough for files that the catalog writes, but a user can repair a
// file in place and register it again, possibly through another node. That gives the entry a new ID
// or version.
type cacheKey struct {
	location string
	entryID  string
	version  int64
	// fingerprint is zero for a file in an object store.
	fingerprint files.Fingerprint
}

// cacheSlot is the position of a file in the cache. Each entry has two slots, for even and odd
// versions, because loads need the previous version until a commit's transaction ends. Keeping
// older versions would only evict other tables.
type cacheSlot struct {
	entryID string
	odd     bool
}

// Slot implements [cache.Key].
func (k cacheKey) Slot() cacheSlot { return cacheSlot{k.entryID, k.version%2 != 0} }

// metadataCache holds the most recently used metadata files.
type metadataCache struct {
	*cache.Cache[cacheSlot, cacheKey, entry.Content]
}

// newMetadataCache returns a cache that holds at most limit bytes.
func newMetadataCache(limit int64) *metadataCache {
	return &metadataCache{cache.New[cacheSlot, cacheKey](limit, entry.Content.Size)}
}

// remove evicts a dropped table or view.
func (c *metadataCache) remove(e *database.Entry) {
	c.Remove(cacheSlot{e.ID, false})
	c.Remove(cacheSlot{e.ID, true})
}
