package catalog_test

import (
	"net/http"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/runtime"
)

// A principal that staged a table keeps access to its files only while it may create that table. If
// the authorizer can't tell, the request fails instead of proceeding.
func TestAuthorizerOutageGrantsNoStagedFiles(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	dir := c.config.Warehouse + "/shared"
	c.expect(200, "write", "admin", "/owner/tables", newTable("t", inDir(dir)))
	c.expect(200, "write", "admin", "/owner/tables", newTable("staged", inDir(dir), stageCreate))

	failsForStaged := &authorizer{allow: func(_ string, a catalog.Access) (bool, error) {
		if a.Name == "staged" {
			return false, runtime.Errorf(http.StatusServiceUnavailable, "", "Later")
		}
		return true, nil
	}}
	records := newRecords(t, c.config.DB, runtime.ModeTransactional)
	outage, _ := newHandler(t, c.config, runtime.ModeTransactional, records, failsForStaged)

	const purge = "/owner/tables/t?purgeRequested=true"
	if r := send(outage, "admin", "DELETE", "/v1/namespaces"+purge, ""); r.status != 503 {
		t.Fatalf("got %d %s; want 503", r.status, r.text)
	}
	c.drop("admin", purge)
}
