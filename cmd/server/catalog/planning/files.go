package planning

import (
	"cmp"
	"context"
	"iter"
	"runtime"
	"slices"
	"sync"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// entry is a data file or a delete file in a manifest.
type entry struct {
	file iceberg.DataFile
	spec *partitioning
	// partition has the partition values by field ID.
	partition map[int]any
	// sequence is the data sequence number, or -1 if the manifest lacks it.
	sequence int64
	// deletes has the delete files for a data file.
	deletes []*entry
}

func (e *entry) checkSequence() error {
	if e.sequence < 0 {
		return fault.New(fault.Unsupported, "the file %s has no sequence number", e.file.FilePath())
	}
	return nil
}

// manifest is a manifest that may have files of the scan.
type manifest struct {
	iceberg.ManifestFile
	spec *partitioning
	// addedBy is nil, or the snapshot that must have added a file.
	addedBy *int64
}

// findFiles sets the files of the plan. It stops when they have MinRows matching rows. It does not count the rows of a file
// with deletes, or of a file in which some rows may not match the filter.
func (p *Plan) findFiles(ctx context.Context, reader *manifestReader, snapshot *table.Snapshot) error {
	data, deleteManifests, err := p.findManifests(ctx, reader, snapshot)
	if err != nil {
		return err
	}
	var deletes []*entry
	for e, err := range p.entries(ctx, reader, deleteManifests) {
		if err != nil {
			return err
		}
		deletes = append(deletes, e)
	}
	index, err := newDeleteIndex(deletes, p.columns)
	if err != nil {
		return err
	}
	var rows int64
	for e, err := range p.entries(ctx, reader, data) {
		if err != nil {
			return err
		}
		e.deletes, err = index.find(e)
		if err := cmp.Or(err, ctx.Err(), reader.reserveMemory(e.file.FilePath(), int64(len(e.deletes))*memoryPerDelete)); err != nil {
			return err
		}
		p.files = append(p.files, e)
		if p.scan.MinRows > 0 && len(e.deletes) == 0 && p.residual(e) == alwaysTrue {
			if rows += e.file.Count(); rows >= p.scan.MinRows {
				break
			}
		}
	}
	return nil
}

// findManifests returns the manifests whose partitions may match the filter.
func (p *Plan) findManifests(ctx context.Context, reader *manifestReader, last *table.Snapshot) (data, deletes []manifest, _ error) {
	snapshots := []table.Snapshot{*last}
	if p.scan.After != nil {
		snapshots, _ = table.AncestorsBetween(last.SnapshotID, *p.scan.After, p.table.SnapshotByID)
		snapshots = slices.DeleteFunc(snapshots, func(s table.Snapshot) bool { return s.Summary == nil || s.Summary.Operation != table.OpAppend })
	}
	specs := map[int32]*partitioning{}
	for _, snapshot := range slices.Backward(snapshots) {
		list, err := reader.readList(&snapshot)
		if err != nil {
			return nil, nil, err
		}
		for _, file := range list {
			m, isData := manifest{ManifestFile: file}, file.ManifestContent() == iceberg.ManifestContentData
			if p.scan.After != nil {
				m.addedBy = &snapshot.SnapshotID
			}
			isOlder := file.SnapshotID() != snapshot.SnapshotID && file.SnapshotID() > 0 // old lists lack the ID
			if m.addedBy != nil && (isOlder || !isData) || !file.HasAddedFiles() && !file.HasExistingFiles() {
				continue
			}
			if specs[file.PartitionSpecID()] == nil {
				specs[file.PartitionSpecID()], err = p.newPartitioning(int(file.PartitionSpecID()))
			}
			switch m.spec = specs[file.PartitionSpecID()]; {
			case err != nil || ctx.Err() != nil:
				return nil, nil, cmp.Or(err, ctx.Err())
			case !p.filter.root.mayMatch(m.spec.ofManifest(file), false):
			case isData:
				data = append(data, m)
			default:
				deletes = append(deletes, m)
			}
		}
	}
	return data, deletes, nil
}

// entries returns the files in the manifests that may have matching rows, in order. It reads several manifests at a time.
func (p *Plan) entries(ctx context.Context, reader *manifestReader, all []manifest) iter.Seq2[*entry, error] {
	return func(yield func(*entry, error) bool) {
		for batch := range slices.Chunk(all, max(4, runtime.GOMAXPROCS(0))) {
			found, errs := make([][]*entry, len(batch)), make([]error, len(batch))
			var group sync.WaitGroup
			for i, m := range batch {
				group.Go(func() {
					errs[i] = reader.readEntries(ctx, m.ManifestFile, func(read iceberg.ManifestEntry) {
						if e := p.selectEntry(m, read); e != nil {
							found[i] = append(found[i], e)
						}
					})
				})
			}
			group.Wait()
			if err := cmp.Or(errs...); err != nil {
				yield(nil, err)
				return
			}
			for _, e := range slices.Concat(found...) {
				if !yield(e, nil) {
					return
				}
			}
		}
	}
}

// selectEntry returns nil if the scan does not need a file.
func (p *Plan) selectEntry(m manifest, read iceberg.ManifestEntry) *entry {
	file := read.DataFile()
	if read.Status() == iceberg.EntryStatusDELETED || file.Count() == 0 ||
		m.addedBy != nil && (read.Status() != iceberg.EntryStatusADDED || read.SnapshotID() != *m.addedBy) {
		return nil
	}
	partition, stats := file.Partition(), &statistics{file: file}
	byStatistics := func(c *comparison) outcomes {
		isDelete := file.ContentType() != iceberg.EntryContentData
		if isDelete && !slices.Contains(file.EqualityFieldIDs(), c.column.ID) { // the deleted rows may have any value
			return anyOutcome
		}
		r := stats.rangeOf(c.column)
		r.cautious = isDelete
		return c.outcomesFor(r)
	}
	if !p.filter.root.mayMatch(m.spec.ofPartition(partition), false) || !p.filter.root.mayMatch(byStatistics, false) {
		return nil
	}
	e := &entry{file: file, spec: m.spec, partition: partition, sequence: read.SequenceNum()}
	if m.Version() == 1 {
		e.sequence = 0
	}
	return e
}
