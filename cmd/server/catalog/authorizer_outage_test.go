package catalog_test

import (
	"net/http"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/catalog"
	"github.com/onceberg/onceberg/runtime"
)

// A principal that staged a table keeps access to its files only while it may create that table. If
// the authorizer can't tell, the request fails instead of proceeding.
func TestAuthorizerOutageGrantsNoStagedFiles(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	dir := c.config.Warehouse + "/shared"
	c.expect(200, "write", "creator", "/owner/tables", newTable("staged", inDir(dir+"/staged"), stageCreate))

	failsForTables := &authorizer{allow: func(_ string, a catalog.Access) (bool, error) {
		if a.Name == "staged" {
			return false, runtime.Errorf(http.StatusServiceUnavailable, "", "Later")
		}
		return true, nil
	}}
	records := newRecords(t, c.config.DB, runtime.ModeTransactional)
	outage := c
	outage.handler, outage.catalog = newHandler(t, c.config, runtime.ModeTransactional, records, failsForTables)

	namespace := `{"namespace":["around"],"properties":{` + inDir(dir) + `}}`
	outage.expect(503, "", "creator", "", namespace)
	c.expect(404, "", "admin", "/around", "")
	c.expect(200, "", "creator", "", namespace)
}
