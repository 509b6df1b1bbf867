package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/internal/metadata/objects"
	"github.com/onceberg/onceberg/internal/metadata/storage"
)

// customBucket is a bucket accessed through a file IO that the application registered with
// iceberg-go.
type customBucket struct {
	files iceio.IO
	// prefix is the part of a location before the key.
	prefix string
}

func (b customBucket) get(_ context.Context, key string, offset int64) (io.ReadCloser, fs.FileInfo, error) {
	file, err := b.files.Open(b.prefix + key)
	if err != nil {
		return nil, nil, customError(err)
	}
	if offset > 0 {
		if _, err := file.Seek(offset, io.SeekStart); err != nil {
			return nil, nil, errors.Join(err, file.Close())
		}
	}
	if info, err := file.Stat(); err == nil {
		return file, info, nil
	}
	// The size isn't needed to read the whole file.
	return file, objects.NewInfo(key, 0, time.Time{}), nil
}

func (b customBucket) head(ctx context.Context, key string) (fs.FileInfo, error) {
	if files, ok := b.files.(iceio.StatIO); ok {
		info, err := files.Stat(b.prefix + key)
		return info, customError(err)
	}
	file, info, err := b.get(ctx, key, 0)
	if err != nil {
		return nil, err
	}
	return info, file.Close()
}

func (b customBucket) create(ctx context.Context, key string, content []byte) error {
	writer, ok := b.files.(iceio.WriteFileIO)
	if !ok {
		return fmt.Errorf("%T does not support writing", b.files)
	}
	if err := checkAbsent(ctx, b, key); err != nil {
		return err
	}
	return customError(writer.WriteFile(b.prefix+key, content))
}

func (b customBucket) remove(_ context.Context, key string) error {
	return customError(b.files.Remove(b.prefix + key))
}

// hasObjects conservatively returns true if the file IO can't list files.
func (b customBucket) hasObjects(_ context.Context, prefix string, counts func(string) bool) (found bool, err error) {
	lister, ok := b.files.(iceio.ListableIO)
	if !ok {
		return true, nil
	}
	err = lister.WalkDir(b.prefix+prefix, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && counts(name) {
			found = true
			return fs.SkipAll
		}
		return err
	})
	if found || storage.IsMissing(err) {
		return found, nil
	}
	return false, customError(err)
}

// customError maps an error from a file IO, which may be using the S3 SDK, to a bucket error.
func customError(err error) error {
	switch {
	case errors.Is(err, fs.ErrInvalid):
		return errInvalidName
	case objects.S3Code(err) != "" && !storage.IsMissing(err):
		return s3Error(err)
	}
	return err
}
