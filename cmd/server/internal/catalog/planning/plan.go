// Package planning implements server-side scan planning: it finds the files of a table scan, so
// that clients don't have to read manifests.
//
// iceberg-go decodes the manifests and computes the transforms, but this package selects the files,
// because iceberg-go's planner trusts bounds that other writers order differently or wrote for an
// older type. A file is pruned only if it provably can't match; if a bound or literal is ambiguous,
// the file stays in the plan.
//
// [Request.ResolveTable] turns a request into a [Scan], and a [Planner] returns its files in parts.
// The first request reads the manifest list and the delete manifests into an index, and splits the
// data manifests into sections. A request for a section reads only that section's manifests. A
// cache keeps the index, and any files that didn't fit in the section's response.
//
// Plan IDs and plan tasks encode the scan itself, so any server can continue a plan without the
// cache.
//
// Unsupported parts of a filter, such as functions, select all files. So does a transform, such as
// bucket, unless the table has a partition field with that transform. The client gets the filter
// back as each file's residual filter, and applies it to the rows.
//
// # Ambiguous bounds and literals
//
//   - A bound in the statistics can be ambiguous. For example, writers sort UUIDs differently.
//   - A value in the filter can be ambiguous. For example, clients round 1.5 differently when they
//     compare it with an int column.
//
// # Client-specific behavior
//
// Java doesn't tell the server when it is rewriting files, as in a compaction or a copy-on-write
// DELETE. A rewrite must read every row of a file, but Java would skip the row groups that the
// residual filter excludes, and lose their rows. The planner therefore treats any Java scan that
// selects all columns as a possible rewrite. It wraps each column in the residual filter in the
// identity transform, so that Java skips no row groups, and includes the deletes for all rows.
//
// PyIceberg rejects null partition values, so the planner truncates a file's partition values
// before the first null or NaN. It also truncates them before a value that PyIceberg would misread,
// if the file has no statistics for that column. PyIceberg fails if it needs an omitted value to
// read an imported file.
//
// DuckDB fetches only the plan tasks in the first response, so it gets all of them there, and the
// whole plan must fit in memory.
//
// Some scans fail in the client:
//
//   - Java can't read an old snapshot with an identity partition on a since-dropped column.
//   - Filters containing infinity fail in PyIceberg, and in Java for float columns.
//   - PyIceberg fails if it needs an omitted partition value, as described above. Use client-side
//     planning for such tables.
//
// # Rejected scans
//
// The planner rejects a scan whose plan would make the client fail or return wrong rows. The main
// cases are:
//
//   - Spark's UPDATE, DELETE and MERGE in format version 3, which select
//     _last_updated_sequence_number. Plans can't supply that column.
//   - A corrupt manifest, or a missing or invalid partition value that is needed to match deletes.
//   - A NaN partition value, which JSON can't represent, unless the client is PyIceberg.
//   - Java filtering an old snapshot of a partitioned table on a column that was later renamed,
//     dropped or made required, or on a partition column promoted to double.
//   - Java selecting all columns with a filter that could skip a planned file, such as comparing an
//     int identity partition with 1.5. A rewrite would lose that file's rows.
//   - Java applying a transform to an identity-partitioned column.
//
// # Limits
//
// A scan with more than 10,000 files is split into plan tasks. Each covers about 5,000 files, or a
// single manifest if that has more.
//
// The planner rejects a scan that exceeds limits.manifests or any of these:
//
//   - 4 MiB and 1,000,000 values in the filter. Values count again for each partition field on
//     their column.
//   - 10,000,000 data files in the manifests that might match.
//   - One delete file in those manifests for every 192 bytes of limits.work.
//   - Half of limits.work, but at least 4 MiB, of memory for the index and the files of one plan
//     task.
//   - 1 GiB of residual filters in total. They are repeated for each file.
//   - 1,000,000 data files in one manifest.
//   - 2 GiB per manifest and 64 MiB per block, after decompression.
//   - 128 MiB per manifest list, after decompression and counting 64 bytes per partition summary.
//   - 1,000,000 statistics and other list items for one file in a manifest.
//   - 4 MiB for the list of one data file's delete files.
package planning

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/generated"
)

var errChanged = fmt.Errorf("%w: its files have changed", ErrExpired)

// Plan holds the files of a scan, or of one section. Clients fetch a large plan in several parts.
type Plan struct {
	scan   *Scan
	source Source
	schema *iceberg.Schema
	reader *manifestReader
	memory *lease

	index                *scanIndex
	section              [2]int
	files                *fileList
	indexItem, filesItem *item

	// parsedScan is nil as long as all results come from the cache.
	*parsedScan
}

// parsedScan is a Scan parsed into the form needed to select files.
type parsedScan struct {
	columns, currentColumns *columns
	filter                  *filter
	specs                   map[int32]*partitioning
	// stats is Scan.Stats, sorted and deduplicated.
	stats []int
}

// FirstPart returns the files of the first part, and a plan task for each remaining part.
func (p *Plan) FirstPart() (generated.ScanTasks, error) {
	if p.section == allManifests {
		return p.encodePart(0, p.files.count, firstPartFiles)
	}
	return p.encodePart(0, p.files.count, p.files.count)
}

// Part returns the files of a plan task, with further plan tasks if they don't fit in one response.
//
// The error wraps [ErrExpired] if the plan had different files when the task was created, which can
// happen if another release of the server created it.
func (p *Plan) Part(t *Task) (generated.ScanTasks, error) {
	if t.From < 0 || t.From > t.To || t.To > p.files.count || t.Digest != p.files.digest {
		return generated.ScanTasks{}, errChanged
	}
	return p.encodePart(t.From, t.To, t.To-t.From)
}

func (p *Plan) parseScan() (err error) {
	if p.parsedScan != nil {
		return nil
	}
	p.parsedScan = &parsedScan{specs: map[int32]*partitioning{}, stats: slices.Compact(slices.Sorted(slices.Values(p.scan.Stats)))}
	if p.columns, err = newColumns(p.schema, p.scan.IgnoreCase); err != nil {
		return err
	}
	if p.currentColumns, err = newColumns(p.source.Table.CurrentSchema(), p.scan.IgnoreCase); err != nil {
		return err
	}
	p.filter, err = parseFilter(p.scan.Filter, p.columns, p.mayRewrite())
	return err
}

// load returns an item from the cache, or parses the scan and builds the item.
func (p *Plan) load(ctx context.Context, key []byte, build func(*item) error) (*item, error) {
	return p.memory.get(ctx, sha256.Sum256(key), func(it *item) error {
		if err := p.parseScan(); err != nil {
			return err
		}
		return p.scan.planError(build(it))
	})
}

// loadIndex checks that the scan is still valid and authorized, and sets p.index.
func (p *Plan) loadIndex(ctx context.Context) error {
	schema, snapshot, err := p.scan.findSchemaAndSnapshot(p.source.Table)
	if err != nil {
		return err
	}
	p.schema = schema
	key, err := json.Marshal(p.scan)
	if err != nil {
		return fieldError("filter", "%w", err)
	}
	// IDs alone aren't enough for the key, because a registration can make a table reuse them.
	key = fmt.Appendf(key, "%q %d %q %q", p.source.Scope, p.source.Client, schema, p.source.Table.CurrentSchema())
	if snapshot != nil {
		key = fmt.Appendf(key, "%q %q", snapshot.ManifestList, snapshot.ManifestLocations)
	}
	p.indexItem, err = p.load(ctx, key, func(it *item) (err error) {
		it.index, err = p.buildIndex(ctx, snapshot)
		return err
	})
	if err != nil {
		return err
	}
	if p.index = p.indexItem.index; p.source.Authorize != nil {
		for _, location := range p.index.samples {
			if err := p.source.Authorize(location); err != nil {
				return p.scan.planError(err)
			}
		}
	}
	return nil
}

// loadFiles sets p.files to the files of a section.
func (p *Plan) loadFiles(ctx context.Context, section [2]int) (err error) {
	data := p.index.data
	if p.section = section; section != allManifests {
		data = data[section[0]:section[1]]
	}
	key := fmt.Append(nil, p.indexItem.key, p.index.digest, p.index.deletes.digest, section)
	p.filesItem, err = p.load(ctx, key, func(it *item) (err error) {
		it.files, err = p.findFiles(ctx, data)
		return err
	})
	if err == nil {
		p.files = p.filesItem.files
	}
	return err
}
