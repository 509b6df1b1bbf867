package plaincatalog

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/metadata"
)

// Table returns the current version of a table, or nil.
func (c *Catalog) Table(name Name) *metadata.Table {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tables[name]
}

// swap is a compare-and-swap on a table's current version. Nil stands for a missing table.
func (c *Catalog) swap(name Name, old, next *metadata.Table) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tables[name] != old {
		return false
	}
	if c.tables == nil {
		c.tables = map[Name]*metadata.Table{}
	}
	c.tables[name] = next
	return true
}

// listNamespaces lists the namespaces that have ever contained a table.
func (c *Catalog) listNamespaces(context.Context, Request) (int, Object) {
	c.mu.Lock()
	defer c.mu.Unlock()
	namespaces, seen := [][]string{}, map[string]bool{}
	for name := range c.tables {
		if !seen[name.Namespace] {
			namespaces, seen[name.Namespace] = append(namespaces, strings.Split(name.Namespace, "\x1f")), true
		}
	}
	return http.StatusOK, Object{"namespaces": namespaces}
}

func loadNamespace(_ context.Context, r Request) (int, Object) {
	return http.StatusOK, Object{"namespace": strings.Split(r.Namespace, "\x1f"), "properties": Object{}}
}

// CreateTable handles createTable.
func (c *Catalog) CreateTable(_ context.Context, r Request) (int, Object) {
	var request struct{ Name string }
	if err := json.Unmarshal(r.Body, &request); err != nil {
		return badRequest(err)
	}
	table, err := metadata.CreateTable(r.Body, c.NewLocation())
	if err != nil {
		return badRequest(err)
	}
	if isStaged := table.FileLocation() == ""; !isStaged && !c.swap(Name{r.Namespace, request.Name}, nil, table) {
		return Failure(http.StatusConflict, "AlreadyExistsException", "The table exists")
	}
	return c.loadResult(table)
}

func (c *Catalog) loadTable(_ context.Context, r Request) (int, Object) {
	if table := c.Table(r.Name); table != nil {
		return c.loadResult(table)
	}
	return noSuchTable()
}

func (c *Catalog) loadResult(table *metadata.Table) (int, Object) {
	result := Object{"metadata": table.JSON(), "config": c.TableConfig()}
	if table.FileLocation() != "" {
		result["metadata-location"] = table.FileLocation()
	}
	return http.StatusOK, result
}

// UpdateTable handles updateTable.
func (c *Catalog) UpdateTable(ctx context.Context, r Request) (int, Object) {
	commit, err := metadata.ParseCommit(r.Body)
	if err != nil {
		return badRequest(err)
	}
	current := c.Table(r.Name)
	if current == nil && !commit.Creates() {
		return noSuchTable()
	}
	next, err := commit.Apply(context.WithoutCancel(ctx), current)
	if err != nil {
		return Failure(http.StatusConflict, "CommitFailedException", err.Error())
	}
	// Apply recognizes a repeated commit and returns current, but an ordinary catalog would only
	// see that the requirements fail.
	if next == current || !c.swap(r.Name, current, next) {
		return Failure(http.StatusConflict, "CommitFailedException", "Requirement failed: the table has changed")
	}
	return http.StatusOK, Object{"metadata": next.JSON(), "metadata-location": next.FileLocation()}
}

func (c *Catalog) dropTable(_ context.Context, r Request) (int, Object) {
	if table := c.Table(r.Name); table == nil || !c.swap(r.Name, table, nil) {
		return noSuchTable()
	}
	return http.StatusNoContent, nil
}

func noSuchTable() (int, Object) {
	return Failure(http.StatusNotFound, "NoSuchTableException", "The table does not exist")
}

func badRequest(err error) (int, Object) {
	return Failure(http.StatusBadRequest, "BadRequestException", err.Error())
}
