package catalog_test

import (
	"testing"
	"time"
)

// Each node accepts a report only for a table that exists or is staged.
func TestReportForMissingTable(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		const report = "/owner/tables/t/metrics"
		other := c.start()
		other.expectWithoutCredentials(404, report, scanReport)
		staged := c.expectWithoutCredentials(200, "/owner/tables", newTable("t", stageCreate))
		other.expectWithoutCredentials(204, report, scanReport)
		c.expectWithoutCredentials(200, "/owner/tables/t", creationOf(staged))
		other.expectWithoutCredentials(204, report, scanReport)
		c.drop("owner", "/owner/tables/t")
		other.expectWithoutCredentials(404, report, scanReport)

		c.expectWithoutCredentials(200, "/owner/tables", newTable("t", stageCreate))
		later := c.after(25 * time.Hour)
		later.expectWithoutCredentials(404, report, scanReport)
		later.expectWithoutCredentials(200, "/owner/tables", newTable("next", stageCreate))
		if count, err := c.config.DB.NewSelect().Table("iceberg_staged_names").Count(t.Context()); count != 1 {
			t.Errorf("%d staged names remain (error %v), want 1", count, err)
		}
	})
}
