package files

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"github.com/onceberg/onceberg/internal/metadata/objects"
)

// getFrom returns a request for an object's content starting at offset.
func getFrom(b bucket, key string, offset int64) objects.Get {
	return func(ctx context.Context) (io.ReadCloser, fs.FileInfo, error) { return b.get(ctx, key, offset) }
}

// objectFile is an open object. Reading it sequentially takes a single request.
type objectFile struct {
	ctx    context.Context
	bucket bucket
	key    string
	info   fs.FileInfo

	offset int64
	// download streams the content from offset. It is nil after a seek.
	download *objects.Download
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

func (f *objectFile) downloadFrom(offset int64) (*objects.Download, error) {
	switch {
	case offset < 0:
		return nil, fs.ErrInvalid
	case offset >= f.info.Size():
		return nil, io.EOF
	}
	return objects.StartDownload(f.ctx, getFrom(f.bucket, f.key, offset))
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
