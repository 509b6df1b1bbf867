package work

import (
	"context"
	"fmt"
	"net/http"
	goruntime "runtime"

	"github.com/onceberg/onceberg/runtime"
)

// Reserve reserves bytes for metadata until the request of ctx ends. A later call increases the reservation to its size.
// Call it before the request has changed anything: the error is a 503 that lets the client retry. Without [Limit.Handler],
// Reserve has no effect.
func Reserve(ctx context.Context, size int64) error {
	r := reservationOf(ctx)
	if r == nil || size <= smallSize {
		return nil
	}
	if size > MaxNewFile(ctx)/2 {
		if err := r.grow(ctx, r.limit.oversized, &r.oversized, 1); err != nil {
			return err
		}
		goruntime.GC() // the process could otherwise hold the metadata of the previous such request too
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

// ReserveCommit is [Reserve] for a commit to metadata of the given size. It refuses metadata of more than twice
// [MaxNewFile], because a commit needs the memory of two versions. That error is a 500: after a 4xx, the client would
// delete the files of a commit that may have been applied before.
func ReserveCommit(ctx context.Context, size int64) error {
	if limit := 2 * MaxNewFile(ctx); size > limit && reservationOf(ctx) != nil {
		return &runtime.Error{
			Status: http.StatusInternalServerError, NotApplied: true,
			Message: fmt.Sprintf("Cannot commit to metadata of more than %d MiB; increase the server's limits.work", limit>>20),
		}
	}
	return Reserve(ctx, size)
}

// ReserveDecompression reserves bytes for a compressed file and its decoder, until release is called. The error is that of
// [Reserve]. These bytes have their own pool, so that requests that hold them can still get the memory for the result.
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
