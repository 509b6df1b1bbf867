package main

import (
	"sync"

	"github.com/onceberg/onceberg/metadata"
)

// cacheBytes limits the memory of all cached tables.
const cacheBytes = 128 << 20

// tableCache keeps parsed tables by the location of their metadata file. The database still decides
// which file is current, so each of several servers can have a cache.
type tableCache struct {
	mu     sync.Mutex
	tables map[string]cachedTable
	bytes  int
}

type cachedTable struct {
	table   *metadata.Table
	version fileVersion
}

// get returns a table, or nil.
func (c *tableCache) get(location string, version fileVersion) *metadata.Table {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cached := c.tables[location]; cached.version == version {
		return cached.table
	}
	return nil
}

// put adds a table. If the cache is full, it removes random tables.
func (c *tableCache) put(table *metadata.Table, version fileVersion) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(table.FileLocation())
	c.bytes += table.Size()
	for location := range c.tables {
		if c.bytes <= cacheBytes {
			break
		}
		c.removeLocked(location)
	}
	c.tables[table.FileLocation()] = cachedTable{table, version}
}

func (c *tableCache) remove(location string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(location)
}

func (c *tableCache) removeLocked(location string) {
	if cached, ok := c.tables[location]; ok {
		c.bytes -= cached.table.Size()
		delete(c.tables, location)
	}
}
