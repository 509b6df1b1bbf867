package work

import (
	"context"
	"errors"

	"github.com/onceberg/onceberg/runtime"
)

type limitKey struct{}

// WithLimit returns a context in which [Hold] counts against l.
func WithLimit(ctx context.Context, l *Limit) context.Context {
	return context.WithValue(ctx, limitKey{}, l)
}

// HasReserved reports whether ctx's work holds any reservation. Small metadata doesn't need one.
func HasReserved(ctx context.Context) bool {
	r := reservationOf(ctx)
	return r != nil && r.holdsAny()
}

// Hold calls read for work outside a request, and keeps whatever read reserves until release is
// called. The caller must call release even after an error. Without [WithLimit], Hold just calls
// read.
//
// If the limit is exhausted, Hold releases the reservation and calls read again until ctx is done,
// so two readers can't deadlock.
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
