package transactions_test

import (
	"context"
	"strings"

	"github.com/uptrace/bun"
)

// auditHook is installed on every database, and acts only for the handlers that have a hook.
type auditHook struct{}

func (auditHook) BeforeQuery(ctx context.Context, event *bun.QueryEvent) context.Context {
	if !strings.Contains(event.Query, "audits") {
		audit(ctx, beforeQuery, event.DB)
	}
	return ctx
}

func (auditHook) AfterQuery(ctx context.Context, event *bun.QueryEvent) {
	if !strings.Contains(event.Query, "audits") {
		audit(ctx, afterQuery, event.DB)
	}
}

func (*note) AfterInsert(ctx context.Context, query *bun.InsertQuery) error {
	audit(ctx, afterInsert, query.DB())
	return nil
}

func audit(ctx context.Context, hook hookKind, db *bun.DB) {
	e, ok := ctx.Value(executionKey{}).(*execution)
	if !ok || e.hook != hook {
		return
	}
	// With the request's context, a statement on Join would join the transaction.
	ctx = context.Background()
	const insert = "INSERT INTO audits VALUES (1)"
	var err error
	if e.audits.Add(1)%2 == 0 {
		_, err = db.ExecContext(ctx, insert)
	} else {
		_, err = db.NewRaw(insert).Exec(ctx)
	}
	if err != nil {
		e.violate(hooksWork, "the hook's statement failed: %v", err)
	}
}
