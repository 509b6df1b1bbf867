package objects

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"time"
)

// Create calls upload, which must return [fs.ErrExist] instead of replacing an object. An object that exists with the same
// content is no error: the SDKs repeat a request if its response is lost, and then find the object of their first request.
func Create(ctx context.Context, content []byte, upload func(context.Context) error, get Get) error {
	limit := StallTimeout + time.Duration(len(content)/minUploadRate)*time.Second
	if err := RunWithin(ctx, limit, upload); !errors.Is(err, fs.ErrExist) {
		return err
	}
	existing, err := StartDownload(ctx, get)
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
