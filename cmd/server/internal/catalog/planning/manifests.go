package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/readahead"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/snapshots"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/runtime"
)

// maxManifestSize is the maximum decompressed size of a manifest, in bytes.
const maxManifestSize = 2 << 30

// manifestReader streams manifests block by block, so that its memory use doesn't grow with the
// number of files.
type manifestReader struct {
	files        iceio.IO
	maxManifests int
	memory       *lease
}

// readList returns a snapshot's manifests. Call lease.endLargeRead when done with them.
func (r *manifestReader) readList(ctx context.Context, files iceio.IO, snapshot *table.Snapshot) (list []iceberg.ManifestFile, err error) {
	if snapshot.ManifestList != "" {
		limits := manifests.Limits{Size: manifests.MaxSize, Records: min(int64(r.maxManifests), manifests.MaxRecords), Retained: true}
		err = r.decode(ctx, "manifest list", files, snapshot.ManifestList, limits, func(plain *manifests.Reader) (err error) {
			list, err = iceberg.ReadManifestList(plain)
			return err
		})
	} else { // possible in format version 1
		for _, location := range snapshot.ManifestLocations {
			list = append(list, iceberg.NewManifestFile(1, location, 0, 0, snapshot.SnapshotID).AddedFiles(-1).Build())
		}
	}
	if len(list) > r.maxManifests {
		return nil, unsupportedError("it has %d manifests; the limit is %d", len(list), r.maxManifests)
	}
	return list, err
}

// readManifests calls visit with each entry of the manifests, in order.
func (r *manifestReader) readManifests(ctx context.Context, all []manifest, visit func(manifest, iceberg.ManifestEntry) error) error {
	files := readahead.New(r.files, snapshots.SmallManifests(all))
	defer files.Close()
	var entries snapshots.Decoder
	for _, m := range all {
		if err := r.readEntries(ctx, m, files, &entries, visit); err != nil {
			return err
		}
	}
	return nil
}

func (r *manifestReader) readEntries(ctx context.Context, m manifest, files iceio.IO, entries *snapshots.Decoder, visit func(manifest, iceberg.ManifestEntry) error) error {
	defer r.memory.endLargeRead()
	var visitErr error
	err := r.decode(ctx, "manifest", files, m.FilePath(), manifests.Limits{Size: maxManifestSize, Records: manifests.MaxRecords}, func(plain *manifests.Reader) error {
		if err := entries.Start(m.ManifestFile, plain); err != nil {
			return err
		}
		for visitErr == nil && ctx.Err() == nil {
			entry, err := entries.ReadEntry()
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err != nil {
				return err
			}
			visitErr = visit(m, entry)
		}
		return nil
	})
	return cmp.Or(err, visitErr, ctx.Err())
}

// decode calls parse with a file's decompressed content. If the file is corrupt or too large, the
// error has kind [fault.Unsupported].
func (r *manifestReader) decode(ctx context.Context, noun string, files iceio.IO, location string, limits manifests.Limits, parse func(*manifests.Reader) error) (err error) {
	file, err := files.Open(location)
	if err != nil {
		return err
	}
	defer file.Close()
	defer func() {
		if value := recover(); value != nil { // iceberg-go panics on some corrupt files
			err = fmt.Errorf("panic: %v", value)
		}
		_, isStorage := errors.AsType[*fault.Error](err)
		_, isBusy := errors.AsType[*runtime.Error](err)
		if limit, ok := errors.AsType[*manifests.LimitError](err); ok {
			err = unsupportedError("the %s %s has more than %d %s", noun, location, limit.Limit, limit.Unit)
		} else if err != nil && !isStorage && !isBusy {
			err = cmp.Or(ctx.Err(), fault.Wrap(err, fault.Unsupported, "the %s %s cannot be decoded", noun, location))
		}
	}()
	limits.BeforeLarge = func() error { return r.memory.startLargeRead(ctx) }
	plain := manifests.NewReader(file, limits)
	defer plain.Close()
	err = parse(plain)
	return cmp.Or(plain.Err(), err)
}
