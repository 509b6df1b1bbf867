package agreement

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
)

func TestKeylessCommitIsRemembered(t *testing.T) {
	duckDB := []string{"User-Agent", "duckdb/v1.5.5(linux_amd64)"}
	java := []string{"X-Client-Version", "Apache Iceberg 1.10.0"}
	nothing := func(deployed, *testing.T, string) {}
	reuseName := func(d deployed, t *testing.T, table string) {
		d.moveAway(t, table)
		d.createTable(t, table)
	}
	overwrite := func(d deployed, t *testing.T, table string) {
		d.post(t, salesTables+"/"+table, `{"requirements":[],"updates":[{"action":"set-properties","updates":{"day":"2"}}]}`)
	}
	tests := map[string]struct {
		client  []string
		between func(deployed, *testing.T, string)
		token   string
		// The statuses for the repeated commit, and for a commit that was never applied.
		repeated, other int
	}{
		"duckdb_renamed":     {duckDB, deployed.moveAway, jobToken, 200, 404},
		"duckdb_name_reused": {duckDB, reuseName, jobToken, 200, 409},
		"duckdb_overwritten": {duckDB, overwrite, jobToken, 200, 409},
		"duckdb_expired":     {duckDB, nothing, "expired", 204, 401}, // it renews its token only after a 401
		"java_renamed":       {java, deployed.moveAway, jobToken, 500, 404},
		"java_name_reused":   {java, reuseName, jobToken, 500, 409},
		"java_expired":       {java, nothing, "expired", 500, 401},
	}

	servers := binaries()
	servers["server without keys"] = deployServer()
	servers["server in two-phase mode"] = deployServer("--idempotency.enabled", "--idempotency.store-type=in-memory")
	for name, start := range servers {
		t.Run(name, func(t *testing.T) {
			d := start(t, "")
			for table, test := range tests {
				created := d.createTable(t, table)
				path := salesTables + "/" + table
				applied := firstAppend(t, created, 1)
				d.post(t, path, applied, test.client...)
				test.between(d, t, table)

				for body, want := range map[string]int{applied: test.repeated, firstAppend(t, created, 2): test.other} {
					status, text := testkit.Call(t, "POST", d.url+path, body, withToken(test.token, test.client)...)
					isUnknown := strings.Contains(text, "CommitStateUnknownException") && strings.Contains(text, "applied")
					// The starter's guard finds this snapshot with the caller's own load, and returns that table.
					wantsMetadata := name == "starter" && table == "duckdb_overwritten" && body == applied
					if status != want || isUnknown != (want == 500) || strings.Contains(text, `"metadata`) != wantsMetadata {
						t.Errorf("%s: got %d %s, want %d with metadata: %t", table, status, text, want, wantsMetadata)
					}
				}
			}
		})
	}
}

// firstAppend returns a commit that adds a snapshot and a property to a newly created table.
func firstAppend(t *testing.T, created string, snapshotID int) string {
	table := testkit.Decode[struct {
		Metadata struct {
			Location string
			UUID     string `json:"table-uuid"`
		}
	}](t, created).Metadata
	return fmt.Sprintf(`{"requirements":[{"type":"assert-table-uuid","uuid":%[1]q},
		{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":null}],"updates":[
		{"action":"add-snapshot","snapshot":{"snapshot-id":%[2]d,"sequence-number":1,"timestamp-ms":%[3]d,
			"manifest-list":"%[4]s/metadata/snap-%[2]d.avro","summary":{"operation":"append"}}},
		{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%[2]d},
		{"action":"set-properties","updates":{"day":"1"}}]}`, table.UUID, snapshotID, time.Now().UnixMilli(), table.Location)
}
