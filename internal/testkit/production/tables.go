//go:build interop

package production

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
)

const (
	sharedNamespace  = "shared"
	historyPath      = "/v1/namespaces/" + sharedNamespace + "/tables/history"
	historySnapshots = 2500
	rowsPerInsert    = 2
)

// table tracks the rows that a real table is expected to contain.
type table struct {
	name string
	// ids is in ascending order.
	ids    []string
	lastID int
}

// planInsert adds rows to the expected state and returns the statement that inserts them.
func (t *table) planInsert() []string {
	statement := []string{"insert", t.name}
	for range rowsPerInsert {
		t.lastID++
		id := strconv.Itoa(t.lastID)
		t.ids = append(t.ids, id)
		statement = append(statement, id)
	}
	return statement
}

// planDelete is like planInsert but removes all rows of the oldest insert, because the Java library
// can only delete whole files.
func (t *table) planDelete() []string {
	t.ids = t.ids[rowsPerInsert:]
	return []string{"delete_below", t.name, t.ids[0]}
}

// history is a shared table with many snapshots. The engines take turns on it, so that every query
// has exactly one correct result.
type history struct {
	mu sync.Mutex
	table
}

// use has an engine append rows. DuckDB 1.5 reads instead: its snapshots lack total-files-size,
// and ClickHouse would reject an append on top of one without even sending a commit.
func (h *history) use(e *engine) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if e.session.Client == interop.DuckDBClient {
		return e.checkRows(&h.table)
	}
	return e.run(h.planInsert()...)
}

// createTables connects the engines and creates the tables that last for the whole run.
func (d *day) createTables() {
	const namespace = `{"namespace": [%q]}`
	d.callAsOperator(http.MethodPost, "/v1/namespaces", fmt.Sprintf(namespace, sharedNamespace))
	for _, e := range d.engines {
		d.callAsOperator(http.MethodPost, "/v1/namespaces", fmt.Sprintf(namespace, e.namespace))
		d.tables = append(d.tables, e.orders)
	}
	d.onEachEngine(func(e *engine) error { return e.run("connect") })
	d.onEachEngine(func(e *engine) error { return e.run("create", e.orders.name) })
	d.onEachEngine(func(e *engine) error { return e.run(e.orders.planInsert()...) })

	d.history = &history{name: sharedNamespace + ".history"}
	d.tables = append(d.tables, &d.history.table)
	java := d.engine(interop.JavaClient)
	d.must(java.run("create", d.history.name))
	d.must(d.history.use(java))
	d.lengthenHistory()
}

type loadedTable struct {
	Metadata struct {
		Snapshots []struct {
			ID           int64  `json:"snapshot-id"`
			ManifestList string `json:"manifest-list"`
			Summary      json.RawMessage
		}
	}
}

// lengthenHistory adds snapshots that reuse the first one's manifest list, because real appends
// would take many minutes.
func (d *day) lengthenHistory() {
	const (
		addSnapshot = `{"action": "add-snapshot", "snapshot": {"snapshot-id": %d, "sequence-number": %[1]d, "parent-snapshot-id": %d,
			"timestamp-ms": %d, "schema-id": 0, "manifest-list": %q, "summary": %s}},`
		commit = `{"requirements": [], "updates": [%s {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": %d}]}`
	)
	first := testkit.Decode[loadedTable](d.t, d.callAsOperator(http.MethodGet, historyPath, "")).Metadata.Snapshots[0]
	var updates strings.Builder
	parent := first.ID
	for id := int64(2); id <= historySnapshots; id++ {
		fmt.Fprintf(&updates, addSnapshot, id, parent, time.Now().UnixMilli(), first.ManifestList, first.Summary)
		parent = id
	}
	response := d.callAsOperator(http.MethodPost, historyPath, fmt.Sprintf(commit, &updates, parent))
	count := len(testkit.Decode[loadedTable](d.t, response).Metadata.Snapshots)
	if count != historySnapshots {
		d.t.Fatalf("%s has %d snapshots, want %d", d.history.name, count, historySnapshots)
	}
	d.t.Logf("%s has %d snapshots in %d kB", d.history.name, count, len(response)/1000)
}

func (d *day) callAsOperator(method, path, body string) string {
	return testkit.CallOK(d.t, method, d.nodes[0].url()+path, body, "Authorization", "Bearer "+d.Keycloak.Token(d.t, operator))
}

// checkAllTables has an engine verify every table, including those written by other engines.
func (d *day) checkAllTables(e *engine) error {
	var problems []error
	for _, t := range d.tables {
		problems = append(problems, e.checkRows(t))
	}
	return errors.Join(problems...)
}
