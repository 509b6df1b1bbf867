package plaincatalog

import "github.com/onceberg/onceberg/metadata"

// KeepTablesIn makes the catalog use the given map as its storage, so that the caller can persist
// the tables elsewhere. A dropped table remains in the map with a nil value.
func (c *Catalog) KeepTablesIn(tables map[Name]*metadata.Table) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tables = tables
}
