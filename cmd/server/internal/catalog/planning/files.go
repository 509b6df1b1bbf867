package planning

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// maxResiduals limits the total size of a scan's residual filters, in bytes. Responses repeat the
// filter for each file.
const maxResiduals = 1 << 30

// errEnoughRows stops the search for files early.
var errEnoughRows = errors.New("found enough files for the requested rows")

// entry is a data file or a delete file in a manifest.
type entry struct {
	file iceberg.DataFile
	spec *partitioning
	// partition holds the partition values by field ID.
	partition map[int]any
	// sequence is the data sequence number, or -1 if the manifest lacks it.
	sequence int64
	stats    *statistics
}

func (e *entry) checkSequence() error {
	if e.sequence < 0 {
		return fault.New(fault.Unsupported, "file %s has no sequence number", e.file.FilePath())
	}
	return nil
}

// fileList holds the planned files of a section. It is shared between requests and must not be
// modified.
type fileList struct {
	packed[plannedFile]
	residuals []residual
	// positions maps a hash of a spec ID and all comparison outcomes to an index into residuals.
	positions map[[sha256.Size]byte]int
	// digest is a hash of the paths of all files.
	digest uint64
	// hasMinRows is true if these files satisfy Scan.MinRows, so the scan needs no more.
	hasMinRows bool
}

// residual is the filter that the client must apply to the rows of a file.
type residual struct {
	predicate *generated.Predicate // set even for "true", which some clients require
	size      int
	isTrue    bool
}

// findFiles plans the files in the given data manifests, stopping once they contain MinRows
// matching rows. Files with deletes, or in which some rows may not match the filter, don't count
// toward that.
func (p *Plan) findFiles(ctx context.Context, data []manifest) (*fileList, error) {
	files, digest := &fileList{positions: map[[sha256.Size]byte]int{}}, fnv.New64a()
	var rows, residualsSize int64
	err := p.visitEntries(ctx, data, func(e *entry) error {
		file, err := p.encodeDataFile(e)
		if err != nil {
			return err
		}
		if file.Residual, err = p.addResidual(ctx, files, e); err != nil {
			return err
		}
		filter := files.residuals[file.Residual]
		if residualsSize += int64(filter.size); residualsSize > maxResiduals {
			return unsupportedError("repeating the filter for each file in the plan would take more than %d MiB", maxResiduals>>20)
		}
		if err := files.add(ctx, p.memory, file); err != nil {
			return err
		}
		_, _ = io.WriteString(digest, e.file.FilePath()+"\x00")
		if p.scan.MinRows > 0 && len(file.Deletes) == 0 && filter.isTrue {
			if rows += e.file.Count(); rows >= p.scan.MinRows {
				return errEnoughRows
			}
		}
		return nil
	})
	if files.hasMinRows = errors.Is(err, errEnoughRows); err != nil && !files.hasMinRows {
		return nil, err
	}
	files.digest = digest.Sum64()
	return files, files.flush(ctx, p.memory)
}

// addResidual returns the index of a file's residual filter, adding it if no other file has the
// same one.
func (p *Plan) addResidual(ctx context.Context, files *fileList, e *entry) (int, error) {
	const overhead = 160
	evaluate, results := e.spec.partitionEvaluator(e.partition, true), binary.AppendVarint(nil, int64(e.spec.id))
	filter := p.filter.root.residual(func(c *comparison) outcomes {
		result := evaluate(c)
		results = append(results, byte(slices.Index([]outcomes{{match: true}, {fail: true}, {match: true, fail: true}}, result)+1))
		return result
	})
	key := sha256.Sum256(results)
	if position, exists := files.positions[key]; exists {
		return position, nil
	}
	if err := cmp.Or(p.checkResidual(filter, e.spec), p.checkRewrite(filter, e.spec, evaluate)); err != nil {
		return 0, err
	}
	text, predicate := filter.appendJSON(nil), new(generated.Predicate)
	files.positions[key] = len(files.residuals)
	files.residuals = append(files.residuals, residual{predicate, len(text), filter == alwaysTrue})
	return files.positions[key], cmp.Or(predicate.UnmarshalJSON(text), p.memory.reserve(ctx, overhead+len(text)))
}

// visitEntries calls visit, in order, for each file in the manifests that may have matching rows.
func (p *Plan) visitEntries(ctx context.Context, all []manifest, visit func(*entry) error) error {
	return p.reader.readManifests(ctx, all, func(m manifest, read iceberg.ManifestEntry) error {
		spec, err := p.partitioningOf(m.ManifestFile)
		if err != nil {
			return err
		}
		if e := p.selectEntry(m, spec, read); e != nil {
			return visit(e)
		}
		return nil
	})
}

// selectEntry converts a manifest entry, or returns nil if the scan doesn't need its file.
func (p *Plan) selectEntry(m manifest, spec *partitioning, read iceberg.ManifestEntry) *entry {
	file := read.DataFile()
	if read.Status() == iceberg.EntryStatusDELETED || file.Count() == 0 ||
		m.addedBy != nil && (read.Status() != iceberg.EntryStatusADDED || read.SnapshotID() != *m.addedBy) {
		return nil
	}
	partition, stats := file.Partition(), &statistics{file: file}
	byStatistics := func(c *comparison) outcomes {
		isDelete := file.ContentType() != iceberg.EntryContentData
		if isDelete && p.mayRewrite() {
			return anyOutcome
		}
		// The deleted rows may have any value in a column that isn't an equality field.
		if isDelete && !slices.Contains(file.EqualityFieldIDs(), c.column.ID) {
			return anyOutcome
		}
		r := stats.rangeOf(c.column)
		r.cautious = isDelete
		return c.outcomesFor(r)
	}
	byPartition := spec.partitionEvaluator(partition, m.cautious)
	if !p.filter.root.mayMatch(byPartition, false) || !p.filter.root.mayMatch(byStatistics, false) {
		return nil
	}
	e := &entry{file: file, spec: spec, stats: stats, partition: partition, sequence: read.SequenceNum()}
	if p.isNeedlessImport(e) {
		return nil
	}
	if m.Version() == 1 {
		e.sequence = 0
	}
	return e
}
