package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/icebergtypes"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/planning"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/work"
	"github.com/onceberg/onceberg/runtime"
)

// ReadOnlyOperations returns the operations for runtime.Config.ReadOnly. They accept a key but
// don't change the catalog, so there is no need to hold a transaction while they read manifests.
func ReadOnlyOperations() []*runtime.Operation {
	return []*runtime.Operation{generated.OperationPlanTableScan, generated.OperationFetchScanTasks, generated.OperationCancelPlanning}
}

// plannedTable is the version of a table for which a scan is planned.
type plannedTable struct {
	*tables.Table
	id       entry.Identifier
	metadata *icebergtypes.ScanMetadata
}

func (c *Catalog) loadTableToPlan(ctx context.Context, name string) (plannedTable, error) {
	id, t, err := c.getTable(ctx, name)
	if err != nil {
		return plannedTable{}, err
	}
	metadata, err := icebergtypes.NewScanMetadata(t)
	return plannedTable{t, id, metadata}, err
}

// planTableScan returns the files of a scan. For a large scan it returns the first files, and plan
// tasks for the rest.
func (c *Catalog) planTableScan(ctx context.Context, in generated.PlanTableScanInput) (*generated.PlanTableScanResult, error) {
	if err := work.ReservePlan(ctx, planning.WorkOfRequest(runtime.RawBody(ctx))); err != nil {
		return nil, err
	}
	parsed, err := planning.ParseRequest(runtime.RawBody(ctx))
	if err != nil {
		return nil, responseError(err)
	}
	t, err := c.loadTableToPlan(ctx, in.Table)
	if err != nil {
		return nil, err
	}
	scan, err := parsed.ResolveTable(t.metadata)
	if err != nil {
		return nil, responseError(err)
	}
	credentials := c.wantsCredentials(in.XIcebergAccessDelegation)
	body, err := c.planScanWithID(ctx, t, scan, credentials)
	if err != nil {
		return nil, responseError(err)
	}
	summarizePlanForReplay(ctx, t, credentials, scan)
	return body, nil
}

// planScanWithID plans a scan and returns the planTableScan response, which includes a plan ID.
func (c *Catalog) planScanWithID(ctx context.Context, t plannedTable, scan *planning.Scan, credentials bool) (*generated.PlanTableScanResult, error) {
	plan, err := c.planScan(ctx, t, scan, credentials)
	if fault.Is(err, fault.NotFound) { // clients would read a 404 as "no such table"
		return nil, fault.New(fault.Unavailable, "%w", err)
	}
	if err != nil {
		return nil, err
	}
	body := new(generated.PlanTableScanResult)
	return body, body.FromCompletedPlanningWithIDResult(generated.CompletedPlanningWithIDResult{
		Status: plan.Status, PlanID: scan.PlanID(), StorageCredentials: plan.StorageCredentials,
		FileScanTasks: plan.FileScanTasks, DeleteFiles: plan.DeleteFiles, PlanTasks: plan.PlanTasks,
	})
}

// planSource describes the request's table and client to the planner.
func (c *Catalog) planSource(ctx context.Context, t plannedTable) planning.Source {
	manifests, authorize := c.claims.ManifestIO(ctx, t.metadata.Location())
	return planning.Source{
		Table: t.metadata, Files: manifests, Authorize: authorize,
		Scope:  fmt.Sprintf("%q %q %q %s", runtime.Principal(ctx), []string(t.id.Namespace), t.id.Name, t.metadata.SpecsText()),
		Client: clientOf(ctx),
	}
}

func (c *Catalog) planScan(ctx context.Context, t plannedTable, scan *planning.Scan, credentials bool) (generated.CompletedPlanningResult, error) {
	result := generated.CompletedPlanningResult{Status: generated.PlanStatusCompleted}
	first, err := c.planner.FirstPart(ctx, scan, c.planSource(ctx, t))
	if err != nil {
		return result, err
	}
	result.FileScanTasks, result.DeleteFiles, result.PlanTasks = first.FileScanTasks, first.DeleteFiles, first.PlanTasks
	if !credentials {
		return result, nil
	}
	issued, err := c.issueCredentials(ctx, t.id, t.Table)
	result.StorageCredentials = issued
	return result, err
}

// fetchPlanningResult replans the scan encoded in the plan ID.
func (c *Catalog) fetchPlanningResult(ctx context.Context, in generated.FetchPlanningResultInput) (*generated.FetchPlanningResult, error) {
	if err := work.ReservePlan(ctx, planning.WorkOfToken(in.PlanID)); err != nil {
		return nil, err
	}
	t, err := c.loadTableToPlan(ctx, in.Table)
	if err != nil {
		return nil, err
	}
	scan, ok := planning.ParsePlanID(in.PlanID)
	if !ok {
		return nil, noSuchPlan("it was not issued by this server")
	}
	result, err := c.planScan(ctx, t, scan, c.wantsCredentials(in.XIcebergAccessDelegation))
	if isExpiredPlan(err) {
		return nil, noSuchPlan(err.Error())
	}
	if err != nil {
		return nil, responseError(err)
	}
	body := new(generated.FetchPlanningResult)
	return body, body.FromCompletedPlanningResult(result)
}

// cancelPlanning only validates the plan ID. There is nothing to cancel: no work runs between
// requests, and identical scans share their cached results.
func (c *Catalog) cancelPlanning(ctx context.Context, in generated.CancelPlanningInput) error {
	_, e, err := c.loadEntry(ctx, in.Table, database.Table)
	if err != nil {
		return err
	}
	scan, ok := planning.ParsePlanID(in.PlanID)
	if !ok {
		return noSuchPlan("it was not issued by this server")
	}
	// As in scan.Table, a v1 table without a UUID gets the zero UUID.
	id, _ := uuid.Parse(e.UUID)
	if scan.Table != id.String() {
		return noSuchPlan("it belongs to another table")
	}
	return nil
}

// fetchScanTasks returns the files of a plan task.
func (c *Catalog) fetchScanTasks(ctx context.Context, in generated.FetchScanTasksInput) (*generated.FetchScanTasksResult, error) {
	if in.Body == nil {
		// A missing table takes precedence over a missing body.
		_, _, err := c.loadEntry(ctx, in.Table, database.Table)
		return nil, cmp.Or[error](err, badRequest("Request body is required"))
	}
	if err := work.ReservePlan(ctx, planning.WorkOfToken(in.Body.PlanTask)); err != nil {
		return nil, err
	}
	t, err := c.loadTableToPlan(ctx, in.Table)
	if err != nil {
		return nil, err
	}
	task, ok := planning.ParseTask(in.Body.PlanTask)
	if !ok {
		return nil, noSuchPlanTask("it was not issued by this server")
	}
	body, err := c.planTaskFiles(ctx, t, task)
	if isExpiredPlan(err) {
		return nil, noSuchPlanTask(err.Error())
	}
	if err != nil {
		return nil, responseError(err)
	}
	summarizePlanForReplay(ctx, t, false, task)
	return body, nil
}

func (c *Catalog) planTaskFiles(ctx context.Context, t plannedTable, task *planning.Task) (*generated.ScanTasks, error) {
	part, err := c.planner.Part(ctx, task, c.planSource(ctx, t))
	return &part, err
}

// isExpiredPlan reports whether err means that the scan in a plan ID or plan task can no longer be
// planned, so the client must start a new one.
func isExpiredPlan(err error) bool {
	return errors.Is(err, planning.ErrExpired) || fault.Is(err, fault.Unsupported) || fault.Is(err, fault.NotFound)
}

func noSuchPlan(reason string) *runtime.Error {
	return notFound("NoSuchPlanIdException", "Plan does not exist: %s", reason)
}

func noSuchPlanTask(reason string) *runtime.Error {
	return notFound("NoSuchPlanTaskException", "Plan task does not exist: %s", reason)
}
