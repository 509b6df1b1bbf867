package rollback

import "context"

// IsRepeatedAfter reports whether the store runs the transaction in ctx again if its handler fails with err, such as a deadlock.
func IsRepeatedAfter(ctx context.Context, err error) bool {
	tx, ok := ctx.Value(Key{}).(interface{ IsRepeatedAfter(err error) bool })
	return ok && tx.IsRepeatedAfter(err)
}
