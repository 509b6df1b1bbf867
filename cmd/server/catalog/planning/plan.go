// Package planning finds the files of a table scan, so that clients need not read manifests.
//
// iceberg-go decodes the manifests and computes the transforms. This package selects the files, because iceberg-go's
// planner trusts bounds that other writers order differently or have written for an older type. A plan omits a file only
// with proof: if a bound or a literal is in doubt, the file remains.
//
// [Request.ResolveTable] turns a request into a [Scan], and [Scan.PlanTable] returns the files. The server stores nothing: a plan
// ID and a plan task contain the scan as text, and any server can plan it again.
//
// Unsupported parts of a filter, such as functions, select all files. The client receives the filter again as the
// residual filter of each file, and applies it to the rows.
package planning

import (
	"fmt"
	"hash/fnv"
	"io"

	"github.com/onceberg/onceberg/generated"
)

const (
	// minPartSize is the number of files in each part, unless the plan would have more than maxParts. A response with
	// so many files has about 1 MB.
	minPartSize = 2000
	// maxParts limits the number of parts, because the server plans the whole scan again for each part.
	maxParts = 16
)

// Plan has the files of a scan. The client fetches a large plan in several parts.
type Plan struct {
	scan    *Scan
	table   Table
	columns *columns
	filter  *filter
	// files has the data files.
	files     []*entry
	omitNulls bool
}

// OmitNullPartitions ends the partition values of each file before the first null or NaN. PyIceberg refuses a plan with
// such a value, and needs partition values only for columns that a data file lacks.
func (p *Plan) OmitNullPartitions() { p.omitNulls = true }

// FirstPart returns the files of the first part, and a plan task for each further part.
func (p *Plan) FirstPart() (generated.ScanTasks, error) {
	size := max(minPartSize, (len(p.files)+maxParts-1)/maxParts)
	first, err := p.encodeFiles(0, min(size, len(p.files)))
	if err != nil || len(p.files) <= size {
		return first, err
	}
	var others []generated.PlanTask
	digest := p.digest()
	for from := size; from < len(p.files); from += size {
		task := Task{Scan: *p.scan, From: from, To: min(from+size, len(p.files)), Digest: digest}
		others = append(others, task.Token())
	}
	first.PlanTasks = &others
	return first, nil
}

// Part returns the files of a plan task. The cause of the error is [ErrExpired] if the plan had different files when the
// task was created. This can happen if another release of the server created the task.
func (p *Plan) Part(t *Task) (generated.ScanTasks, error) {
	if t.To > len(p.files) || t.Digest != p.digest() {
		return generated.ScanTasks{}, fmt.Errorf("%w: its files have changed", ErrExpired)
	}
	return p.encodeFiles(t.From, t.To)
}

// digest returns a hash of the paths of all files.
func (p *Plan) digest() uint64 {
	h := fnv.New64a()
	for _, e := range p.files {
		_, _ = io.WriteString(h, e.file.FilePath()+"\x00")
	}
	return h.Sum64()
}

// encodeFiles returns the files of p.files[from:to], and the delete files that apply to them.
func (p *Plan) encodeFiles(from, to int) (generated.ScanTasks, error) {
	e := encoder{plan: p, deleteIndexes: map[*entry]int64{}}
	tasks := make([]generated.FileScanTask, to-from)
	for i, task := range p.files[from:to] {
		var err error
		if tasks[i], err = e.encodeTask(task); err != nil {
			return generated.ScanTasks{}, err
		}
	}
	part := generated.ScanTasks{FileScanTasks: &tasks}
	if len(e.deletes) > 0 {
		part.DeleteFiles = &e.deletes
	}
	return part, nil
}

// residual returns the filter that the client must apply to the rows of a file.
func (p *Plan) residual(e *entry) *expression {
	return p.filter.root.residual(e.spec.ofPartition(e.partition))
}
