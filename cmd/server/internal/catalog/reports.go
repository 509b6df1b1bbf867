package catalog

import (
	"context"
	"errors"
	"net/http"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// reportMetrics accepts a metrics report of any type.
func (c *Catalog) reportMetrics(ctx context.Context, in generated.ReportMetricsInput) error {
	if err := c.checkReportedTable(ctx, in.Table); err != nil {
		return err
	}
	if c.config.OnReport != nil {
		c.config.OnReport(ctx, in.Body.ReportType)
	}
	return nil
}

// checkReportedTable returns a 404 unless the table exists or is staged. A client that creates a
// table from a query reports metrics before it commits.
func (c *Catalog) checkReportedTable(ctx context.Context, name string) error {
	id, _, err := c.loadEntry(ctx, name, database.Table)
	if response, ok := errors.AsType[*runtime.Error](err); !ok || response.Status != http.StatusNotFound {
		return err
	}
	_, n, err := c.loadNamespace(ctx)
	if err != nil {
		return err
	}
	isStaged, err := stagedExists(ctx, c.config.DB, n, id.Name, c.config.Now())
	if isStaged || err != nil {
		return responseError(err)
	}
	// The client may have committed since the first lookup.
	_, _, err = c.loadEntry(ctx, name, database.Table)
	return err
}
