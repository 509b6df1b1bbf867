package sqldialect

import (
	"context"
)

type readKey struct{}

// MarkRead marks the context of a raw query that only reads.
func MarkRead(ctx context.Context) context.Context { return context.WithValue(ctx, readKey{}, true) }

// IsRead reports whether MarkRead has marked a context.
func IsRead(ctx context.Context) bool { return ctx.Value(readKey{}) != nil }
