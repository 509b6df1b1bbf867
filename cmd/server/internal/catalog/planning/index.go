package planning

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"path"
	"slices"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/readahead"
)

const (
	// maxFiles limits the number of data files in the manifests that may match the filter.
	maxFiles = 10_000_000
	// memoryPerDelete is the estimated index size per delete file, used before the manifests are
	// read.
	memoryPerDelete = 96
	// sectionFiles is the target number of files in a section, which usually fits in one response.
	sectionFiles = 5000
)

// allManifests is the section that spans all manifests, the only one in a small scan.
var allManifests [2]int

// scanIndex holds what every part of a scan needs. It is shared between requests and must not be
// modified.
type scanIndex struct {
	// data holds the data manifests whose partitions may match the filter.
	data    []manifest
	deletes *deleteIndex
	// digest is a hash of the paths in data.
	digest uint64
	// samples holds one manifest or manifest list location per directory, for Source.Authorize.
	samples map[string]string
}

// manifest is a manifest that may contain files for the scan.
type manifest struct {
	iceberg.ManifestFile
	// addedBy, if non-nil, restricts the scan to files added by that snapshot.
	addedBy *int64
	// cautious lets null and NaN partitions match inequalities. Java's planner returns such files
	// and its overwrites delete them, so omitting them would lose rows. It is false for a data
	// manifest that Java skips, which is read only in case its summaries omit values. For
	// PyIceberg, which filters rows itself and accepts NaN partitions, it is always true.
	cautious bool
}

// files returns the file count according to the manifest list. Old lists don't have one.
func (m manifest) files() int64 {
	return int64(max(0, m.AddedDataFiles())) + int64(max(0, m.ExistingDataFiles()))
}

// cost estimates the work of reading m, measured in files.
func (m manifest) cost() int64 {
	const costOfOpening, bytesPerFile = 20, 100
	if m.AddedDataFiles() < 0 {
		return max(costOfOpening, min(m.Length()/bytesPerFile, manifests.MaxRecords))
	}
	return max(costOfOpening, m.files())
}

// memory estimates the bytes that m takes in the index.
func (m manifest) memory() int {
	const perManifest, perBound = 224, 48
	size := perManifest + len(m.FilePath()) + len(m.KeyMetadata())
	for _, summary := range m.Partitions() {
		for _, bound := range []*[]byte{summary.LowerBound, summary.UpperBound} {
			if size += perBound; bound != nil {
				size += len(*bound)
			}
		}
	}
	return size
}

// sections splits the data manifests into ranges, each of which is read by a separate request.
//
// A scan whose residual filters may exceed maxResiduals gets a single section, so that it is
// rejected on the first request.
func (index *scanIndex) sections(filterSize int) (sections [][2]int) {
	var total int64
	for _, m := range index.data {
		total += m.cost()
	}
	if len(index.data) == 1 || total <= 2*sectionFiles || total*int64(filterSize) > maxResiduals {
		return [][2]int{allManifests}
	}
	limit := max(sectionFiles, total/int64(maxTasks(filterSize)))
	first, cost := 0, int64(0)
	for i, m := range index.data {
		if cost += m.cost(); cost > limit && i > first {
			sections = append(sections, [2]int{first, i})
			first, cost = i, m.cost()
		}
	}
	return append(sections, [2]int{first, len(index.data)})
}

// addSample records location if it is the first in its directory, and returns the bytes added.
func (index *scanIndex) addSample(location string) (size int) {
	const perEntry = 64
	dir, _ := path.Split(location)
	if _, exists := index.samples[dir]; exists || location == "" {
		return 0
	}
	index.samples[dir] = location
	return perEntry + len(location)
}

// buildIndex reads the manifest lists and delete manifests. last is nil for an empty table.
func (p *Plan) buildIndex(ctx context.Context, last *table.Snapshot) (*scanIndex, error) {
	var snapshots []table.Snapshot
	if last != nil && p.scan.After != nil {
		snapshots, _ = table.AncestorsBetween(last.SnapshotID, *p.scan.After, p.source.Table.SnapshotByID)
		snapshots = slices.DeleteFunc(snapshots, func(s table.Snapshot) bool { return s.Summary == nil || s.Summary.Operation != table.OpAppend })
	} else if last != nil {
		snapshots = append(snapshots, *last)
	}
	var lists []string
	for _, snapshot := range slices.Backward(snapshots) {
		if snapshot.ManifestList != "" {
			lists = append(lists, snapshot.ManifestList)
		}
	}
	files := readahead.New(p.reader.files, lists)
	defer files.Close()

	index, digest := &scanIndex{samples: map[string]string{}}, fnv.New64a()
	var deletes []manifest
	for _, snapshot := range slices.Backward(snapshots) {
		found, err := p.findManifests(ctx, files, &snapshot)
		if err != nil {
			return nil, err
		}
		size := index.addSample(snapshot.ManifestList)
		for _, m := range found {
			size += m.memory() + index.addSample(m.FilePath())
			if m.ManifestContent() == iceberg.ManifestContentData {
				index.data = append(index.data, m)
				fmt.Fprint(digest, m.FilePath(), "\x01")
			} else {
				deletes = append(deletes, m)
			}
		}
		if err := p.memory.reserve(ctx, size); err != nil {
			return nil, err
		}
	}
	index.digest = digest.Sum64()
	err := cmp.Or(checkCounts(index.data, maxFiles, "data files"),
		checkCounts(deletes, p.memory.capacity/memoryPerDelete, "delete files (limits.work)"))
	if err == nil {
		index.deletes, err = p.indexDeletes(ctx, deletes)
	}
	return index, err
}

// checkCounts rejects an oversized scan based on the counts in the manifest lists, before any
// manifest is read.
func checkCounts(all []manifest, limit int64, noun string) error {
	var total int64
	for _, m := range all {
		if total += m.files(); m.files() > manifests.MaxRecords {
			return unsupportedError("manifest %s has more than %d files", m.FilePath(), manifests.MaxRecords)
		}
	}
	if total > limit {
		return unsupportedError("its manifests have %d files, and the limit is %d %s", total, limit, noun)
	}
	return nil
}

// findManifests returns the manifests of a snapshot whose partitions may match the filter.
func (p *Plan) findManifests(ctx context.Context, files iceio.IO, snapshot *table.Snapshot) (found []manifest, _ error) {
	defer p.memory.endLargeRead()
	list, err := p.reader.readList(ctx, files, snapshot)
	if err != nil {
		return nil, err
	}
	var addedBy *int64
	if p.scan.After != nil {
		addedBy = new(snapshot.SnapshotID)
	}
	for _, file := range list {
		// Old manifest lists lack the snapshot ID.
		isOlder := file.SnapshotID() != snapshot.SnapshotID && file.SnapshotID() > 0
		isData := file.ManifestContent() == iceberg.ManifestContentData
		if addedBy != nil && (isOlder || !isData) || !file.HasAddedFiles() && !file.HasExistingFiles() {
			continue
		}
		spec, err := p.partitioningOf(file)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		if !p.filter.root.mayMatch(spec.manifestEvaluator(file, possibleRange), false) {
			continue
		}
		cautious := !isData || p.source.Client == PyIceberg || p.filter.root.mayMatch(spec.manifestEvaluator(file, statedRange), false)
		found = append(found, manifest{file, addedBy, cautious})
	}
	return found, nil
}
