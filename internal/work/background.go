package work

import (
	"context"
	"errors"

	"github.com/onceberg/onceberg/runtime"
)

type limitKey struct{}

// WithLimit returns a context in which [Hold] counts against a limit.
func WithLimit(ctx context.Context, l *Limit) context.Context {
	return context.WithValue(ctx, limitKey{}, l)
}

// HasReserved reports whether the work of ctx holds a part of the limit. Small metadata needs none.
func HasReserved(ctx context.Context) bool {
	r := reservationOf(ctx)
	return r != nil && r.holdsAny()
}

// Hold calls read for work outside of a request, and keeps the bytes that read reserves until release is called. Call release
// also after an error. Without [WithLimit], Hold only calls read.
//
// If the limit has no room, Hold frees the bytes and calls read again, until ctx ends. So two readers never wait for each other.
func Hold[T any](ctx context.Context, read func(context.Context) (T, error)) (result T, release func(), err error) {
	l, ok := ctx.Value(limitKey{}).(*Limit)
	if !ok {
		result, err = read(ctx)
		return result, func() {}, err
	}
	for {
		reserved := &reservation{limit: l}
		result, err = read(context.WithValue(ctx, reservationKey{}, reserved))
		if response, ok := errors.AsType[*runtime.Error](err); !ok || response.Message != busyMessage || ctx.Err() != nil {
			return result, reserved.end, err
		}
		reserved.end()
	}
}
