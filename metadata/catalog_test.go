package metadata_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/metadata"
)

// testCatalog is a minimal catalog with one namespace, and a client that builds changes for it.
type testCatalog struct {
	files  *metadata.Warehouse
	tables map[string]*metadata.Table
	format int
	// omitsUUID is true for a client that doesn't send assert-table-uuid.
	omitsUUID bool
	lastID    int
	parents   map[int]int // of every snapshot that the client has built
}

func newTestCatalog(ctx context.Context, format int, names ...string) *testCatalog {
	c := &testCatalog{
		files: new(memoryBucket).warehouse(), format: format,
		tables: map[string]*metadata.Table{}, parents: map[int]int{},
	}
	for _, name := range names {
		c.create(ctx, name)
	}
	return c
}

func (c *testCatalog) create(ctx context.Context, name string) {
	request := fmt.Appendf(nil, `{"name": "t", "properties": {"format-version": "%d"}, %s}`, c.format, schema)
	c.tables[name] = c.write(ctx, must(metadata.CreateTable(request, c.files.NewLocation())))
}

func (c *testCatalog) write(ctx context.Context, table *metadata.Table) *metadata.Table {
	must(0, c.files.Write(ctx, &table.File))
	return must(c.files.LoadTableForCommit(ctx, table.FileLocation()))
}

// change is an element of a commitTransaction request.
type change struct {
	table, text string
	snapshot    int // 0 if the change adds none
}

func transactionBody(changes ...change) []byte {
	var texts []string
	for _, ch := range changes {
		texts = append(texts, ch.text)
	}
	return fmt.Appendf(nil, `{"table-changes": [%s]}`, strings.Join(texts, ","))
}

// try applies changes without storing the result. Like most handlers, it stops at the first error,
// and also returns the change that caused it.
func (c *testCatalog) try(ctx context.Context, changes ...change) (map[string]*metadata.Table, change, error) {
	tables := maps.Clone(c.tables)
	var tx metadata.Transaction
	for _, ch := range changes {
		next, err := tx.Apply(ctx, must(metadata.ParseCommit([]byte(ch.text))), tables[ch.table])
		if err != nil {
			return nil, ch, err
		}
		if next != tables[ch.table] {
			tables[ch.table] = c.write(ctx, next)
		}
	}
	return tables, change{}, nil
}

func (c *testCatalog) commit(ctx context.Context, changes ...change) error {
	tables, _, err := c.try(ctx, changes...)
	if err == nil {
		c.tables = tables
	}
	return err
}

// tableState holds the fields of a table's metadata that the client reads.
type tableState struct {
	Schema    int `json:"current-schema-id"`
	Column    int `json:"last-column-id"`
	Head      int `json:"current-snapshot-id"`
	Sequence  int `json:"last-sequence-number"`
	Snapshots []struct {
		ID int `json:"snapshot-id"`
	}
}

func (c *testCatalog) state(name string) (s tableState) {
	must(0, json.Unmarshal(c.tables[name].JSON(), &s))
	s.Head = max(s.Head, 0)
	return s
}

func (c *testCatalog) newChange(name, updates string, requirements ...string) change {
	if !c.omitsUUID {
		requirements = append(requirements, fmt.Sprintf(`{"type": "assert-table-uuid", "uuid": %q}`, c.tables[name].UUID()))
	}
	const format = `{"identifier": {"namespace": ["n"], "name": %q}, "requirements": [%s], "updates": [%s]}`
	return change{table: name, text: fmt.Sprintf(format, name, strings.Join(requirements, ","), updates)}
}

func (c *testCatalog) addColumn(name string) change {
	s := c.state(name)
	c.lastID++
	updates := fmt.Sprintf(`{"action": "add-schema", "schema": {"type": "struct", "fields": [
		{"id": %d, "name": "c%d", "type": "int", "required": false}]}},
		{"action": "set-current-schema", "schema-id": -1}`, s.Column+1, c.lastID)
	return c.newChange(name, updates, fmt.Sprintf(`{"type": "assert-current-schema-id", "current-schema-id": %d}`, s.Schema))
}

func (c *testCatalog) setProperty(name string) change {
	c.lastID++
	return c.newChange(name, fmt.Sprintf(`{"action": "set-properties", "updates": {"p": "%d"}}`, c.lastID))
}

func (c *testCatalog) append(name string) change {
	s := c.state(name)
	head := "null"
	if s.Head != 0 {
		head = fmt.Sprint(s.Head)
	}
	requirement := `{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": ` + head + `}`
	ch := c.newChange(name, c.addSnapshot(s.Head, s.Sequence+1), requirement)
	ch.snapshot = c.lastID
	return ch
}

// replace returns a REPLACE TABLE, which succeeds despite concurrent commits.
func (c *testCatalog) replace(name string) change {
	s := c.state(name)
	return c.newChange(name, c.addSnapshot(0, s.Sequence+1)+fmt.Sprintf(`,
		{"action": "set-current-schema", "schema-id": %d}, {"action": "set-default-spec", "spec-id": 0},
		{"action": "set-default-sort-order", "sort-order-id": 0}`, s.Schema))
}

// addSnapshot returns the updates that add a snapshot to the main branch.
func (c *testCatalog) addSnapshot(parent, sequence int) string {
	c.lastID++
	c.parents[c.lastID] = parent
	fields := fmt.Sprintf(`"snapshot-id": %d, "manifest-list": "%[1]d.avro", "timestamp-ms": %d`, c.lastID, time.Now().UnixMilli())
	if parent != 0 {
		fields += fmt.Sprint(`, "parent-snapshot-id": `, parent)
	}
	if c.format > 1 {
		fields += fmt.Sprint(`, "sequence-number": `, sequence)
	}
	return `{"action": "add-snapshot", "snapshot": {` + fields + `}},` + setMain(c.lastID)
}

func setMain(id int) string {
	return fmt.Sprintf(`{"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": %d}`, id)
}

// rollBack returns the main branch to its previous snapshot, or removes it if there is none.
func (c *testCatalog) rollBack(name string) change {
	if parent := c.parents[c.state(name).Head]; parent != 0 {
		return c.newChange(name, setMain(parent))
	}
	return c.newChange(name, `{"action": "remove-snapshot-ref", "ref-name": "main"}`)
}

// expire removes all snapshots but the current one.
func (c *testCatalog) expire(name string) change {
	s := c.state(name)
	ids := []int{}
	for _, snapshot := range s.Snapshots {
		if snapshot.ID != s.Head {
			ids = append(ids, snapshot.ID)
		}
	}
	return c.newChange(name, fmt.Sprintf(`{"action": "remove-snapshots", "snapshot-ids": %s}`, must(json.Marshal(ids))))
}

// usesFilesOf reports whether any table has a snapshot of the changes, or a descendant of one.
func (c *testCatalog) usesFilesOf(changes []change) bool {
	for name := range c.tables {
		for _, snapshot := range c.state(name).Snapshots {
			for id := snapshot.ID; id != 0; id = c.parents[id] {
				if slices.ContainsFunc(changes, func(ch change) bool { return ch.snapshot == id }) {
					return true
				}
			}
		}
	}
	return false
}
