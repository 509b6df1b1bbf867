package agreement

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/testkit"
)

// Once the table and its metadata file are gone, a replay shows exactly what the record contains.
func TestColumnNameIsNotTreatedAsSecret(t *testing.T) {
	const bloomFilter = "write.parquet.bloom-filter-enabled.column.session_id"
	for name, start := range binaries() {
		t.Run(name, func(t *testing.T) {
			d := start(t, "")
			for table, test := range map[string]struct {
				property, value string
				isStored        bool
			}{
				"bloom":   {bloomFilter, "true", true},
				"metrics": {"write.metadata.metrics.column.session_id", "counts", true},
				"secret":  {"s3.session-token", "hidden", false},
				"url":     {bloomFilter, "https://user:hidden@host.example", false},
			} {
				property := fmt.Sprintf("%q:%q", test.property, test.value)
				const columns = `{"type":"struct","fields":[{"id":1,"name":"session_id","type":"long","required":false}]}`
				body := fmt.Sprintf(`{"name":%q,"schema":%s,"properties":{%s}}`, table, columns, property)
				key := []string{"Idempotency-Key", uuid.Must(uuid.NewV7()).String()}
				created := d.post(t, salesTables, body, key...)
				testkit.CallOK(t, "DELETE", d.url+salesTables+"/"+table, "", withToken(jobToken, nil)...)
				file := testkit.Decode[struct {
					Location string `json:"metadata-location"`
				}](t, created)
				if err := os.Remove(strings.TrimPrefix(file.Location, "file://")); err != nil {
					t.Fatal(err)
				}

				status, replay := testkit.Call(t, "POST", d.url+salesTables, body, withToken(jobToken, key)...)
				if strings.Contains(replay, property) != test.isStored {
					t.Errorf("%s: retry returned %d %s, want the property included = %v", table, status, replay, test.isStored)
				}
			}
		})
	}
}
