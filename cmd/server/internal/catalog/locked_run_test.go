package catalog_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
)

// A request that has lost twice against a rival prepares its change inside its transaction. It must need no second connection.
func TestLockedRunNeedsOneConnection(t *testing.T) {
	t.Parallel()
	for _, operation := range []string{"move", "register"} {
		t.Run(operation, func(t *testing.T) {
			bucket, warehouse := newBucket(t)
			config := newConfig(t, catalog.Config{Warehouse: warehouse}, "postgres")
			n := newNode(t, config, "")
			other := newNode(t, config, "")
			n.createTables("t", "other")
			file := send(n, "", "GET", tablePath("other"), "").metadataLocation()
			config.DB.SetMaxOpenConns(1)
			var commits atomic.Int32
			bucket.onCall.Store(new(func(name string) {
				isLocked := config.DB.Stats().InUse > 0
				if strings.Contains(name, "/other") && !isLocked {
					other.post(tablePath("t"), setProperty("rival", fmt.Sprint(commits.Add(1))))
				}
			}))
			if operation == "move" {
				n.post(tablePath("t"), fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-location","location":%q}]}`, warehouse+"/other"))
			} else {
				n.post("/v1/namespaces/ns/register", fmt.Sprintf(`{"name":"t","metadata-location":%q,"overwrite":true}`, file))
			}
		})
	}
}
