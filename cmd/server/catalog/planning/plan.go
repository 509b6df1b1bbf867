// Package planning finds the files of a table scan, so that clients need not read manifests.
//
// iceberg-go decodes the manifests and computes the transforms. This package selects the files, because iceberg-go's
// planner trusts bounds that other writers order differently or have written for an older type. A plan omits a file only
// with proof: if a bound or a literal is in doubt, the file remains.
//
// [Request.ResolveTable] turns a request into a [Scan], and a [Planner] returns its files in parts. The first request reads the
// manifest list and the delete manifests into an index, and divides the data manifests into sections. The request for a
// section reads only its manifests. A cache keeps the index, and the files that did not fit into the section's response.
//
// A plan ID and a plan task contain the scan as text, so any server can continue a plan without the cache.
//
// Unsupported parts of a filter, such as functions, select all files. The client receives the filter again as the
// residual filter of each file, and applies it to the rows.
//
// # Doubtful bounds and literals
//
//   - A bound in the statistics can be in doubt. For example, writers sort UUIDs in different orders.
//   - A value in the filter can be in doubt. For example, clients round 1.5 differently if they compare it with an int
//     column.
//
// # Plans for each client
//
// Java does not tell the server when it rewrites files, as it does in a compaction or a copy-on-write DELETE. A rewrite
// must read all rows of a file. But Java would skip the row groups that the residual filter excludes, and lose their
// rows. So the planner treats each scan that selects all columns as a possible rewrite. It wraps each column of the
// residual filter in the transform identity, so that Java skips no row group. The plan also has the deletes of all rows.
//
// PyIceberg refuses null as a partition value. So the planner ends the list of a file's partition values before the first
// null or NaN. It also ends the list before a value that PyIceberg would misread, if the file has no statistics for that
// column. If PyIceberg needs such an omitted value to read an imported file, it fails.
//
// DuckDB does not fetch plan tasks that only a later response names. So it gets all plan tasks in the first response, and
// the whole plan must fit into memory.
//
// # Limits
//
// If a scan has more than 10,000 files, the planner splits it into plan tasks. A plan task covers about 5,000 files, or
// one manifest if that manifest has more.
//
// Besides the limits in docs/server/planning.md, the planner refuses a scan that exceeds one of these:
//
//   - The residual filters, which repeat for each file, may have 1 GiB in all.
//   - One manifest may list 1,000,000 data files. After decompression, it may have 2 GiB, and each of its blocks 64 MiB.
//   - One manifest list may have 128 MiB, after decompression and with 64 bytes for each partition summary.
//   - One file in a manifest may have 1,000,000 statistics and other list items.
//   - The list of one data file's delete files may have 4 MiB.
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

// Plan has the files of a scan, or of one section. The client fetches a large plan in several parts.
type Plan struct {
	scan      *Scan
	source    Source
	schema    *iceberg.Schema
	reader    *manifestReader
	memory    *lease
	omitNulls bool

	index                *scanIndex
	section              [2]int
	files                *fileList
	indexItem, filesItem *item

	// parsedScan is nil while all results come from the cache.
	*parsedScan
}

// parsedScan has the form of a scan that selects files.
type parsedScan struct {
	columns, currentColumns *columns
	filter                  *filter
	specs                   map[int32]*partitioning
	// stats is Scan.Stats, sorted and without duplicates.
	stats []int
}

// OmitNullPartitions ends the partition values of each file before the first null or NaN. PyIceberg refuses a plan with
// such a value, and needs partition values only for columns that a data file lacks.
//
// Deprecated: Set [Source.Client] to [PyIceberg].
func (p *Plan) OmitNullPartitions() { p.omitNulls = true }

// FirstPart returns the files of the first part, and a plan task for each further part.
func (p *Plan) FirstPart() (generated.ScanTasks, error) {
	if p.section == allManifests {
		return p.encodePart(0, p.files.count, firstPartFiles)
	}
	return p.encodePart(0, p.files.count, p.files.count)
}

// Part returns the files of a plan task, with further plan tasks if they do not fit into one response.
//
// The cause of the error is [ErrExpired] if the plan had different files when the
// task was created. This can happen if another release of the server created the task.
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

// loadIndex checks that the scan is still valid and allowed, and sets its index.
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
	// The IDs are not enough, because a table can use them again after a registration.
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

// loadFiles sets the files of a section.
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
