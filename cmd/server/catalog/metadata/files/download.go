package files

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"time"
)

// download is the body of a response of an object store. A read fails if it gets no data within stallTimeout.
type download struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	body   io.ReadCloser
	info   fs.FileInfo
}

func startDownload(ctx context.Context, b bucket, key string, offset int64) (*download, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	// The request gets the context of the download, because the context of the call ends before the body is read.
	d, err := callWithin(ctx, stallTimeout, func(context.Context) (*download, error) {
		body, info, err := b.get(ctx, key, offset)
		if err == nil && ctx.Err() != nil {
			return nil, errors.Join(ctx.Err(), body.Close())
		}
		return &download{ctx, cancel, body, info}, err
	})
	if err != nil {
		cancel(nil)
		return nil, err
	}
	return d, nil
}

func (d *download) Read(p []byte) (int, error) {
	timer := time.AfterFunc(stallTimeout, func() { d.cancel(errStalled) })
	defer timer.Stop()
	n, err := d.body.Read(p)
	switch {
	case err == nil, err == io.EOF: // a wrapped io.EOF is a broken connection
		return n, err
	case d.ctx.Err() != nil:
		return n, endedError(d.ctx)
	}
	return n, unknownError{err}
}

func (d *download) Close() error {
	defer d.cancel(nil)
	return d.body.Close()
}

// objectFile is an open object. Reading it from the start to the end needs one request.
type objectFile struct {
	ctx    context.Context
	bucket bucket
	key    string
	info   fs.FileInfo

	offset int64
	// download has the content from offset on. It is nil after a seek.
	download *download
}

func (f *objectFile) Stat() (fs.FileInfo, error) { return f.info, nil }

func (f *objectFile) Read(p []byte) (n int, err error) {
	if f.download == nil {
		if f.download, err = f.downloadFrom(f.offset); err != nil {
			return 0, err
		}
	}
	n, err = f.download.Read(p)
	f.offset += int64(n)
	return n, err
}

func (f *objectFile) ReadAt(p []byte, offset int64) (int, error) {
	d, err := f.downloadFrom(offset)
	if err != nil {
		return 0, err
	}
	defer d.Close()
	n, err := io.ReadFull(d, p)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = io.EOF
	}
	return n, err
}

func (f *objectFile) downloadFrom(offset int64) (*download, error) {
	switch {
	case offset < 0:
		return nil, fs.ErrInvalid
	case offset >= f.info.Size():
		return nil, io.EOF
	}
	return startDownload(f.ctx, f.bucket, f.key, offset)
}

func (f *objectFile) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += f.offset
	case io.SeekEnd:
		offset += f.info.Size()
	}
	switch {
	case offset < 0:
		return f.offset, fs.ErrInvalid
	case offset == f.offset:
		return offset, nil
	}
	f.offset = offset
	return offset, f.Close()
}

func (f *objectFile) Close() error {
	d := f.download
	if d == nil {
		return nil
	}
	f.download = nil
	return d.Close()
}
