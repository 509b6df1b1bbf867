package planning

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/manifests"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/runtime"
)

const (
	// maxManifestSize limits the size of a manifest after decompression, in bytes.
	maxManifestSize = 2 << 30
	// A request downloads prefetchCount manifests of at most prefetchSize bytes at a time, because an object store takes
	// longer to respond than such a manifest takes to decode.
	prefetchCount, prefetchSize = 8, 256 << 10
)

// manifestReader reads manifests block by block, so its memory does not grow with their files.
type manifestReader struct {
	files        iceio.IO
	maxManifests int
	memory       *lease
}

// readList returns the manifests of a snapshot. Call lease.endLargeRead after their use.
func (r *manifestReader) readList(ctx context.Context, snapshot *table.Snapshot) (list []iceberg.ManifestFile, err error) {
	if snapshot.ManifestList != "" {
		file := r.open(snapshot.ManifestList, 0)
		defer file.close()
		limits := manifests.Limits{Size: manifests.MaxSize, Records: min(int64(r.maxManifests), manifests.MaxRecords), Retained: true}
		err = r.decode(ctx, "manifest list", file, limits, func(plain io.Reader) (err error) {
			list, err = iceberg.ReadManifestList(plain)
			return err
		})
	} else { // possible in format version 1
		for _, location := range snapshot.ManifestLocations {
			list = append(list, iceberg.NewManifestFile(1, location, 0, 0, snapshot.SnapshotID).AddedFiles(-1).Build())
		}
	}
	if len(list) > r.maxManifests {
		return nil, refusal("it has %d manifests, more than %d", len(list), r.maxManifests)
	}
	return list, err
}

// openFile is the result of opening a file and reading its start.
type openFile struct {
	location string
	start    []byte
	// rest is nil if start is the whole file.
	rest iceio.File
	err  error
}

func (r *manifestReader) open(location string, prefetch int64) *openFile {
	file, err := r.files.Open(location)
	if err != nil {
		return &openFile{err: err}
	}
	f := &openFile{location: location, rest: file}
	if f.start, f.err = io.ReadAll(io.LimitReader(file, prefetch)); int64(len(f.start)) < prefetch {
		f.close()
	}
	return f
}

func (f *openFile) close() {
	if f != nil && f.rest != nil {
		f.rest.Close()
		f.rest = nil
	}
}

// readManifests calls visit with each entry of the manifests, in order.
func (r *manifestReader) readManifests(ctx context.Context, all []manifest, visit func(manifest, iceberg.ManifestEntry) error) error {
	for batch := range slices.Chunk(all, prefetchCount) {
		files := make([]*openFile, len(batch))
		var downloads sync.WaitGroup
		for i, m := range batch {
			if m.Length() < prefetchSize {
				downloads.Go(func() { files[i] = r.open(m.FilePath(), prefetchSize) })
			}
		}
		downloads.Wait()
		var err error
		for i, m := range batch {
			if err == nil && files[i] == nil {
				files[i] = r.open(m.FilePath(), 0)
			}
			if err == nil {
				err = r.readEntries(ctx, m, files[i], visit)
			}
			files[i].close()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *manifestReader) readEntries(ctx context.Context, m manifest, file *openFile, visit func(manifest, iceberg.ManifestEntry) error) error {
	defer r.memory.endLargeRead()
	var visitErr error
	err := r.decode(ctx, "manifest", file, manifests.Limits{Size: maxManifestSize, Records: manifests.MaxRecords}, func(plain io.Reader) error {
		entries, err := iceberg.NewManifestReader(m.ManifestFile, plain)
		if err != nil {
			return err
		}
		defer entries.Close()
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

// decode calls parse with the decompressed content of a file. If the file is damaged or too large, the kind of the error is
// [fault.Unsupported].
func (r *manifestReader) decode(ctx context.Context, noun string, file *openFile, limits manifests.Limits, parse func(io.Reader) error) (err error) {
	if file.err != nil {
		return file.err
	}
	defer func() {
		if value := recover(); value != nil { // iceberg-go panics for some damaged files
			err = fmt.Errorf("panic: %v", value)
		}
		_, isStorage := errors.AsType[*fault.Error](err)
		_, isBusy := errors.AsType[*runtime.Error](err)
		if limit, ok := errors.AsType[*manifests.LimitError](err); ok {
			err = refusal("the %s %s has more than %d %s", noun, file.location, limit.Limit, limit.Unit)
		} else if err != nil && !isStorage && !isBusy {
			err = cmp.Or(ctx.Err(), fault.Wrap(err, fault.Unsupported, "the %s %s cannot be decoded", noun, file.location))
		}
	}()
	content := io.Reader(bytes.NewReader(file.start))
	if file.rest != nil {
		content = io.MultiReader(content, file.rest)
	}
	limits.BeforeLarge = func() error { return r.memory.startLargeRead(ctx) }
	plain := manifests.NewReader(content, limits)
	defer plain.Close()
	err = parse(plain)
	return cmp.Or(plain.Err(), err)
}
