package planning

import (
	"slices"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

const (
	// firstPartFiles is the number of files in the first part of a single-section plan.
	firstPartFiles = 2000
	// maxPartSize is the size in bytes of data files and residual filters at which a part is cut
	// off. It also limits the size of the part's plan tasks.
	maxPartSize = 2 << 20
	// maxPartDeletes limits the size of the delete files in a part, in bytes.
	maxPartDeletes = 4 << 20
	// referenceSize is the estimated size of a reference to a delete file.
	referenceSize = 8
)

// maxTasks returns how many plan tasks fit in a response, given that each contains the filter.
func maxTasks(filterSize int) int { return max(2, maxPartSize/(filterSize+1024)) }

func addTask(part *generated.ScanTasks, t *Task) {
	part.PlanTasks = append(part.PlanTasks, t.Token())
}

// encodeFiles encodes as many of the files in [from, to) as fit in a response, up to maxFiles.
func (p *Plan) encodeFiles(from, to, maxFiles int) (part generated.ScanTasks, _ error) {
	e := partEncoder{plan: p, tasks: []generated.FileScanTask{}, references: map[int]int64{}}
	e.dataFiles.list, e.deleteFiles.list = &p.files.packed, &p.index.deletes.files
	for ; from < to && len(e.tasks) < maxFiles && e.size < maxPartSize; from++ {
		fits, err := e.add(from)
		if err != nil {
			return part, err
		}
		if !fits && len(e.tasks) == 0 {
			return part, p.scan.planError(unsupportedError("the list of delete files for a single data file exceeds %d MiB", maxPartDeletes>>20))
		}
		if !fits {
			break
		}
	}
	part.FileScanTasks = e.tasks
	if len(e.deletes) > 0 {
		part.DeleteFiles = e.deletes
	}
	return part, nil
}

// addExactTasks adds plan tasks that each fit in one response. DuckDB doesn't follow plan tasks
// that it receives in response to another plan task, and would lose their files.
func (p *Plan) addExactTasks(part *generated.ScanTasks, from, to int) error {
	for left := maxTasks(len(p.scan.Filter)); from < to; left-- {
		if left == 0 {
			return p.scan.planError(unsupportedError("its plan tasks do not fit in a single response, which DuckDB requires"))
		}
		next, err := p.encodeFiles(from, to, to-from)
		if err != nil {
			return err
		}
		end := from + len(next.FileScanTasks)
		addTask(part, &Task{Scan: *p.scan, Manifests: p.section, From: from, To: end, Digest: p.files.digest})
		from = end
	}
	return nil
}

// encodePart encodes up to maxFiles of the files in [from, to), and adds plan tasks for the rest.
func (p *Plan) encodePart(from, to, maxFiles int) (generated.ScanTasks, error) {
	part, err := p.encodeFiles(from, to, maxFiles)
	if err != nil {
		return part, err
	}
	step := len(part.FileScanTasks)
	if from += step; from == to {
		if to == p.files.count {
			p.memory.markEnd(p.filesItem)
			if p.section == allManifests || p.section[1] == len(p.index.data) {
				p.memory.markEnd(p.indexItem)
			}
		}
		return part, nil
	}
	p.memory.keep(p.indexItem, p.filesItem)
	if p.source.Client == DuckDB {
		err = p.addExactTasks(&part, from, to)
		return part, err
	}
	if step < maxFiles {
		step -= step / 10 // later files may be a little larger
	}
	step *= 1 + (to-from-1)/(step*maxTasks(len(p.scan.Filter)))
	for ; from < to; from += step {
		addTask(&part, &Task{Scan: *p.scan, Manifests: p.section, From: from, To: min(from+step, to), Digest: p.files.digest})
	}
	return part, nil
}

// partEncoder collects the files of a response. Each delete file is included once, even if it
// applies to several data files.
type partEncoder struct {
	plan        *Plan
	dataFiles   cursor[plannedFile]
	deleteFiles cursor[plannedDelete]

	tasks   []generated.FileScanTask
	deletes []generated.DeleteFile
	// references maps a delete file's ID to its index in deletes.
	references        map[int]int64
	size, deletesSize int
}

// add adds a data file. It returns false if the file's delete files don't fit, in which case the
// part ends without it.
func (e *partEncoder) add(position int) (fits bool, _ error) {
	file, size, err := e.dataFiles.get(position)
	if err != nil {
		return false, err
	}
	if file.File.Partition, err = e.partitionForClient(file.File.Partition, file.Problem); err != nil {
		return false, err
	}
	residual := e.plan.files.residuals[file.Residual]
	task := generated.FileScanTask{DataFile: generated.DataFile(file.File), ResidualFilter: residual.predicate}
	references, before, id := make([]int64, len(file.Deletes)), len(e.deletes), 0
	for i, difference := range file.Deletes {
		id += difference
		if references[i], err = e.addDelete(id); err != nil || e.deletesSize > maxPartDeletes {
			e.deletes = e.deletes[:before]
			return false, err
		}
		task.DeleteFileReferences = references
	}
	e.tasks = append(e.tasks, task)
	e.size += size + residual.size + referenceSize*len(references)
	return true, nil
}

func (e *partEncoder) addDelete(id int) (reference int64, _ error) {
	if reference, exists := e.references[id]; exists {
		return reference, nil
	}
	file, size, err := e.deleteFiles.get(id)
	if err != nil {
		return 0, err
	}
	if file.File.Partition, err = e.partitionForClient(file.File.Partition, file.Problem); err != nil {
		return 0, err
	}
	encoded, err := file.File.toUnion()
	e.references[id] = int64(len(e.deletes))
	e.deletes = append(e.deletes, encoded)
	e.deletesSize += size
	return e.references[id], err
}

// partitionForClient takes the results of encodePartition, and either truncates the values for a
// client that can't read nulls, or reports the problem.
func (e *partEncoder) partitionForClient(values []generated.PrimitiveTypeValue, problem string) ([]generated.PrimitiveTypeValue, error) {
	if e.plan.source.Client == PyIceberg { // it needs these values only for columns that a file lacks
		if i := slices.IndexFunc(values, isNull); i >= 0 {
			values = values[:i]
		}
	} else if problem != "" {
		return nil, fault.New(fault.Unsupported, "%s. %s", problem, useClientPlanning)
	}
	return values, nil
}

func isNull(value generated.PrimitiveTypeValue) bool {
	text, _ := value.MarshalJSON() // returns the stored text
	return string(text) == "null"
}
