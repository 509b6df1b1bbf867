package work

import (
	"context"
	"fmt"
	"net/http"
	goruntime "runtime"

	"github.com/onceberg/onceberg/runtime"
)

// Reserve reserves size bytes for metadata until ctx's request ends. Later calls grow the
// reservation to their size rather than adding to it. Call it before the request changes anything,
// because the error is a 503 that invites a retry. Outside [Limit.Handler] and [Hold], Reserve has
// no effect.
func Reserve(ctx context.Context, size int64) error {
	if id, ok := ctx.Value(commitKey{}).(string); ok {
		return ReserveCommit(ctx, id, size)
	}
	return reserve(ctx, size)
}

type commitKey struct{}

// WithCommit returns a context in which [Reserve] behaves like [ReserveCommit], so that the sizes
// of files that a transaction reads at the same time add up.
func WithCommit(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, commitKey{}, id)
}

func reserve(ctx context.Context, size int64) error {
	r := reservationOf(ctx)
	if r == nil || size <= smallSize {
		return nil
	}
	if size > MaxNewFile(ctx)/2 {
		if err := r.grow(ctx, r.limit.oversized, &r.oversized, 1); err != nil {
			return err
		}
		goruntime.GC() // free the previous oversized request's metadata first
	}
	return r.grow(ctx, r.limit.metadata, &r.metadata, size)
}

// MaxNewFile returns the size in bytes of the largest metadata that a request may register.
func MaxNewFile(ctx context.Context) int64 {
	if r := reservationOf(ctx); r != nil {
		return max(4*r.limit.largest, DefaultLimit)
	}
	return DefaultLimit
}

// ReserveCommit is like [Reserve], for a commit to metadata of the given size. It rejects metadata
// larger than twice [MaxNewFile], because a commit holds two versions in memory. That error is a
// 500, since a 4xx would make the client delete the files of a commit that may already have been
// applied.
//
// Sizes for different IDs add up, because a transaction may hold the metadata of all its tables. A
// caller that holds one table at a time passes an empty ID.
func ReserveCommit(ctx context.Context, id string, size int64) error {
	r := reservationOf(ctx)
	if r == nil {
		return nil
	}
	size = r.addCommit(id, size)
	if limit := 2 * MaxNewFile(ctx); size > limit {
		return &runtime.Error{
			Status: http.StatusInternalServerError, NotApplied: true,
			Message: fmt.Sprintf("Cannot commit to metadata larger than %d MiB; increase the server's limits.work setting", limit>>20),
		}
	}
	return reserve(ctx, size)
}

// addCommit records the size of one table or view, and returns the request's total.
func (r *reservation) addCommit(id string, size int64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.commitSizes == nil {
		r.commitSizes = map[string]int64{}
	}
	r.committed += size - r.commitSizes[id]
	r.commitSizes[id] = size
	return r.committed
}

// ReserveDecompression reserves size bytes for a compressed file and its decoder until release is
// called. Errors are as for [Reserve]. These bytes come from a separate pool, so that a request
// holding them can still reserve memory for the result.
func ReserveDecompression(ctx context.Context, size int64) (release func(), _ error) {
	r := reservationOf(ctx)
	if r == nil || size <= smallSize {
		return func() {}, nil
	}
	l := r.limit
	size = min(size, l.largest)
	if err := l.acquire(ctx, l.compressed, size, maxWait); err != nil {
		return nil, err
	}
	return func() { l.compressed.Release(size) }, nil
}
