package files

import (
	"context"
	"io/fs"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/internal/metadata/objects"
)

// objectStorage is the backend for a bucket. It applies a timeout to every call.
type objectStorage struct{ bucket bucket }

func (s objectStorage) open(ctx context.Context, file parsedLocation) (iceio.File, error) {
	f := &objectFile{ctx: ctx, bucket: s.bucket, key: file.key()}
	var err error
	if f.download, err = objects.StartDownload(ctx, getFrom(s.bucket, f.key, 0)); err != nil {
		return nil, err
	}
	f.info = f.download.Info
	return f, nil
}

func (s objectStorage) stat(ctx context.Context, file parsedLocation) (fs.FileInfo, error) {
	return objects.CallWithin(ctx, objects.StallTimeout, func(ctx context.Context) (fs.FileInfo, error) { return s.bucket.head(ctx, file.key()) })
}

func (s objectStorage) create(ctx context.Context, file parsedLocation, content []byte) error {
	upload := func(ctx context.Context) error { return s.bucket.create(ctx, file.key(), content) }
	return objects.Create(ctx, content, upload, getFrom(s.bucket, file.key(), 0))
}

func (s objectStorage) remove(ctx context.Context, file parsedLocation) error {
	return objects.RunWithin(ctx, objects.StallTimeout, func(ctx context.Context) error { return s.bucket.remove(ctx, file.key()) })
}
