package objects

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"time"
)

// Create calls upload, which must return [fs.ErrExist] rather than overwrite an object. An existing
// object with the same content counts as success, because SDKs retry a request whose response was
// lost and then find the object from their first attempt.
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
