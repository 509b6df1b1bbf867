package rollback

import "context"

// IsRepeatedAfter reports whether the store runs the transaction in ctx again if its handler fails with err, such as a deadlock.
func IsRepeatedAfter(ctx context.Context, err error) bool {
	tx, ok := ctx.Value(Key{}).(interface{ IsRepeatedAfter(err error) bool })
	return ok && tx.IsRepeatedAfter(err)
}

// ReportsOutage reports whether err shows a temporary failure of the database that has the transaction in ctx.
func ReportsOutage(ctx context.Context, err error) bool {
	tx, ok := ctx.Value(Key{}).(interface{ ReportsOutage(err error) bool })
	return ok && tx.ReportsOutage(err)
}
