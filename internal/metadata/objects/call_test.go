package objects_test

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/objects"
)

// endingContext freezes the moment when a context is done but those derived from it are not yet.
type endingContext struct{ context.Context }

// Value hides the inner context, so that derived contexts register with AfterFunc.
func (endingContext) Value(any) any { return nil }

func (endingContext) AfterFunc(func()) (stop func() bool) { return func() bool { return true } }

func TestCallReturnsContextError(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := objects.RunWithin(endingContext{ctx}, objects.StallTimeout, func(context.Context) error {
		cancel()
		return objects.Unknown(ctx.Err())
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("RunWithin() error = %#v, want context.Canceled", err)
	}
}

// Go ends the children of a context one by one. With many children, the SDK usually returns before the last one has ended.
func TestDownloadReturnsContextError(t *testing.T) {
	for range 20 {
		ctx, cancel := context.WithCancel(t.Context())
		_, err := objects.StartDownload(ctx, func(ctx context.Context) (io.ReadCloser, fs.FileInfo, error) {
			for range 20_000 {
				_, stop := context.WithCancel(ctx)
				_ = stop // the child ends with ctx
			}
			go cancel()
			<-ctx.Done()
			return nil, nil, objects.Unknown(ctx.Err())
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("download error = %#v, want context.Canceled", err)
		}
	}
}
