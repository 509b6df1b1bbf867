package rollback

import "context"

// IsRepeatedAfter reports whether the store reruns the transaction in ctx if its handler fails with
// err, as it does after a deadlock.
func IsRepeatedAfter(ctx context.Context, err error) bool {
	tx, ok := ctx.Value(Key{}).(interface{ IsRepeatedAfter(err error) bool })
	return ok && tx.IsRepeatedAfter(err)
}

// ReportsOutage reports whether err is a temporary failure of the database that runs the
// transaction in ctx.
func ReportsOutage(ctx context.Context, err error) bool {
	tx, ok := ctx.Value(Key{}).(interface{ ReportsOutage(err error) bool })
	return ok && tx.ReportsOutage(err)
}
