package plaincatalog

import "github.com/onceberg/onceberg/metadata"

// KeepTablesIn makes the catalog read and change the given map, so that the caller can store the tables elsewhere.
// A dropped table has the value nil.
func (c *Catalog) KeepTablesIn(tables map[Name]*metadata.Table) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tables = tables
}
