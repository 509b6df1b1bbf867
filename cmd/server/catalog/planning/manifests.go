package planning

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/manifests"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

const (
	// maxMemory limits the memory for the manifests of one scan, in bytes.
	maxMemory = 1 << 30
	// memoryPerRecord estimates the bytes that iceberg-go allocates for each record of a manifest, in addition to its size.
	memoryPerRecord = 512
	// memoryPerFile estimates the bytes of a plan for each file that a manifest list counts.
	memoryPerFile = 144
	// memoryPerDelete is the size of a data file's reference to a delete file.
	memoryPerDelete = 8
)

// manifestReader reads the manifests of one scan, within limits. It is safe for concurrent use.
type manifestReader struct {
	files        iceio.IO
	maxManifests int
	// memory is the estimated memory for the scan so far, in bytes.
	memory atomic.Int64
}

// reserveMemory adds to the memory of the scan. It returns an error if the scan then needs more than maxMemory.
func (r *manifestReader) reserveMemory(location string, memory int64) error {
	if r.memory.Add(memory) > maxMemory {
		return fault.New(fault.Unsupported, "the snapshot has too many files, or %s contains a wrong number of files", location)
	}
	return nil
}

// readList returns the manifests of a snapshot.
func (r *manifestReader) readList(snapshot *table.Snapshot) (list []iceberg.ManifestFile, err error) {
	if snapshot.ManifestList != "" {
		err = r.decode("manifest list", snapshot.ManifestList, func(plain io.Reader) (err error) {
			list, err = iceberg.ReadManifestList(plain)
			return err
		})
	} else { // possible in format version 1
		for _, location := range snapshot.ManifestLocations {
			list = append(list, iceberg.NewManifestFile(1, location, 0, 0, snapshot.SnapshotID).AddedFiles(-1).Build())
		}
	}
	if len(list) > r.maxManifests {
		return nil, fault.New(fault.Unsupported, "the manifest list %s has %d manifests, more than %d", snapshot.ManifestList, len(list), r.maxManifests)
	}
	return list, err
}

// readEntries calls visit with each entry of a manifest.
func (r *manifestReader) readEntries(ctx context.Context, m iceberg.ManifestFile, visit func(iceberg.ManifestEntry)) error {
	files := int64(max(0, m.AddedDataFiles())) + int64(max(0, m.ExistingDataFiles()))
	if err := r.reserveMemory(m.FilePath(), files*memoryPerFile); err != nil {
		return err
	}
	return r.decode("manifest", m.FilePath(), func(plain io.Reader) error {
		entries, err := iceberg.NewManifestReader(m, plain)
		if err != nil {
			return err
		}
		defer entries.Close()
		for {
			entry, err := entries.ReadEntry()
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
			visit(entry)
		}
	})
}

// decode calls parse with the decompressed content of a file. If the file is damaged, the kind of the error is
// [fault.Unsupported].
func (r *manifestReader) decode(noun, location string, parse func(plain io.Reader) error) (err error) {
	file, err := r.files.Open(location)
	if err != nil {
		return err
	}
	defer file.Close()
	content, err := manifests.Read(file)
	if err != nil {
		return err
	}
	defer func() {
		if value := recover(); value != nil { // iceberg-go panics for some damaged files
			err = fmt.Errorf("panic: %v", value)
		}
		if err != nil && !fault.Is(err, fault.Unsupported) {
			err = fault.Wrap(err, fault.Unsupported, "the %s %s cannot be decoded", noun, location)
		}
	}()
	plain, records, err := manifests.Unpack(content)
	if err := cmp.Or(err, r.reserveMemory(location, int64(len(plain))+records*memoryPerRecord)); err != nil {
		return err
	}
	return parse(bytes.NewReader(plain))
}
