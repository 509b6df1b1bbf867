package objects

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"
	"time"
)

// Get requests the content of one object.
type Get func(context.Context) (io.ReadCloser, fs.FileInfo, error)

// Download is the body of an object store response. A read fails if no data arrives within
// StallTimeout.
type Download struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	body   io.ReadCloser
	// Info describes the object.
	Info fs.FileInfo
}

// StartDownload calls get and waits for the response to begin.
func StartDownload(ctx context.Context, get Get) (*Download, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	// Use the download's context, because the call's context ends before the body is read.
	d, err := CallWithin(ctx, StallTimeout, func(context.Context) (*Download, error) {
		body, info, err := get(ctx)
		if err == nil && ctx.Err() != nil {
			return nil, errors.Join(ctx.Err(), body.Close())
		}
		return &Download{ctx, cancel, body, info}, err
	})
	if err != nil {
		cancel(nil)
		return nil, err
	}
	return d, nil
}

// Stat implements [fs.File].
func (d *Download) Stat() (fs.FileInfo, error) { return d.Info, nil }

// Read implements [fs.File].
func (d *Download) Read(p []byte) (int, error) {
	timer := time.AfterFunc(StallTimeout, func() { d.cancel(ErrStalled) })
	defer timer.Stop()
	n, err := d.body.Read(p)
	switch {
	case err == nil, err == io.EOF: // a wrapped io.EOF is a broken connection
		return n, err
	case d.ctx.Err() != nil:
		return n, endedError(d.ctx)
	}
	return n, Unknown(err)
}

// Close implements [fs.File].
func (d *Download) Close() error {
	defer d.cancel(nil)
	return d.body.Close()
}

// NewInfo returns an [fs.FileInfo] for an object.
func NewInfo(key string, size int64, modified time.Time) fs.FileInfo {
	return objectInfo{key, size, modified}
}

// objectInfo implements fs.FileInfo.
type objectInfo struct {
	key      string
	size     int64
	modified time.Time
}

func (i objectInfo) Name() string       { return i.key[strings.LastIndex(i.key, "/")+1:] }
func (i objectInfo) Size() int64        { return i.size }
func (i objectInfo) ModTime() time.Time { return i.modified }
func (objectInfo) Mode() fs.FileMode    { return fs.ModeIrregular }
func (objectInfo) IsDir() bool          { return false }
func (objectInfo) Sys() any             { return nil }
