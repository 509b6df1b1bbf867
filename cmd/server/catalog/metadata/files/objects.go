package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	iceio "github.com/apache/iceberg-go/io"
)

const (
	// stallTimeout limits the wait for a response of an object store, and for each part of its body. Many requests and all
	// deletions have no deadline of their own.
	stallTimeout = 30 * time.Second
	// minUploadRate, in bytes per second, gives a large upload more time than stallTimeout.
	minUploadRate = 256 << 10
)

// objectStorage is the storage in a bucket. It limits the time of all calls.
type objectStorage struct{ bucket bucket }

func (s objectStorage) open(ctx context.Context, file parsedLocation) (iceio.File, error) {
	f := &objectFile{ctx: ctx, bucket: s.bucket, key: file.key()}
	var err error
	if f.download, err = startDownload(ctx, s.bucket, f.key, 0); err != nil {
		return nil, err
	}
	f.info = f.download.info
	return f, nil
}

func (s objectStorage) stat(ctx context.Context, file parsedLocation) (fs.FileInfo, error) {
	return callWithin(ctx, stallTimeout, func(ctx context.Context) (fs.FileInfo, error) { return s.bucket.head(ctx, file.key()) })
}

func (s objectStorage) create(ctx context.Context, file parsedLocation, content []byte) error {
	limit := stallTimeout + time.Duration(len(content)/minUploadRate)*time.Second
	_, err := callWithin(ctx, limit, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, s.bucket.create(ctx, file.key(), content)
	})
	if !errors.Is(err, fs.ErrExist) {
		return err
	}
	// The SDKs repeat a request if its response is lost. Then the object may be the one of this call.
	existing, err := startDownload(ctx, s.bucket, file.key(), 0)
	if err != nil {
		return err
	}
	defer existing.Close()
	stored, err := io.ReadAll(io.LimitReader(existing, int64(len(content))+1))
	if err == nil && !bytes.Equal(stored, content) {
		return fs.ErrExist
	}
	return err
}

func (s objectStorage) remove(ctx context.Context, file parsedLocation) error {
	_, err := callWithin(ctx, stallTimeout, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, s.bucket.remove(ctx, file.key())
	})
	return err
}

// callWithin returns the result of call, or an error when the context ends or the limit has passed. It does not wait for a
// call that ignores its context, as Google's SDK does while it renews a token. The goroutine then ends with that call.
func callWithin[T any](ctx context.Context, limit time.Duration, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errStalled)
	defer cancel()
	var result, zero T
	done := make(chan error, 1)
	go func() {
		var err error
		defer func() {
			if value := recover(); value != nil { // it would end the whole server
				err = fmt.Errorf("panic in the client of the object store: %v", value)
			}
			done <- err
		}()
		result, err = call(ctx)
	}()
	select {
	case err := <-done:
		if err == nil || ctx.Err() == nil {
			return result, err
		}
	case <-ctx.Done():
	}
	return zero, endedError(ctx)
}

// endedError returns the error of a call whose context has ended.
func endedError(ctx context.Context) error {
	if errors.Is(context.Cause(ctx), errStalled) {
		return errStalled
	}
	return ctx.Err()
}
