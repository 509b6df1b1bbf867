package planning

import (
	"bytes"
	"context"
	"io"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/metadata/work"
)

// Planner plans scans one part at a time, in bounded memory. It is safe for concurrent use.
type Planner struct {
	cache        *cache
	maxManifests int
}

// NewPlanner returns a planner for snapshots with at most maxManifests manifests.
func NewPlanner(maxManifests int) *Planner { return &Planner{newCache(), maxManifests} }

// Source describes where a request finds a scan's files, and who receives them.
type Source struct {
	Table Table
	Files iceio.IO
	// Authorize returns an error if the client may not read a manifest or manifest list. The
	// planner calls it for one file per directory, even if the results are cached. Optional.
	Authorize func(location string) error
	// Scope separates requests that must not share cached results, such as those from different
	// principals, or for different partition specs with the same ID.
	Scope  string
	Client Client
}

func (planner *Planner) newPlan(ctx context.Context, scan *Scan, source Source) *Plan {
	memory := &lease{cache: planner.cache, capacity: work.PlanMemory(ctx)}
	return &Plan{
		scan: scan, source: source, memory: memory,
		reader: &manifestReader{source.Files, planner.maxManifests, memory},
	}
}

// FirstPart returns the first files of a scan, and plan tasks for the rest. It returns the same
// errors as [Scan.PlanTable], or a 503 if other scans are using the memory.
func (planner *Planner) FirstPart(ctx context.Context, scan *Scan, source Source) (part generated.ScanTasks, err error) {
	if err := work.ReservePlan(ctx, WorkOfRequest(scan.Filter)); err != nil {
		return part, err
	}
	p := planner.newPlan(ctx, scan, source)
	defer p.memory.release()
	if err := p.loadIndex(ctx); err != nil {
		return part, err
	}
	sections := p.index.sections(len(scan.Filter))
	if source.Client == DuckDB { // see addExactTasks
		sections = [][2]int{allManifests}
	}
	if err := p.loadFiles(ctx, sections[0]); err != nil {
		return part, err
	}
	if part, err = p.FirstPart(); err != nil || p.files.hasMinRows {
		return part, err
	}
	for _, section := range sections[1:] {
		p.memory.keep(p.indexItem)
		addTask(&part, &Task{Scan: *scan, Manifests: section, Digest: p.index.digest})
	}
	return part, nil
}

// Part returns the files of a plan task, with further plan tasks if they don't fit in one response.
// It returns the same errors as [Planner.FirstPart].
func (planner *Planner) Part(ctx context.Context, t *Task, source Source) (part generated.ScanTasks, err error) {
	if err := work.ReservePlan(ctx, WorkOfRequest(t.Filter)); err != nil {
		return part, err
	}
	p := planner.newPlan(ctx, &t.Scan, source)
	defer p.memory.release()
	if err := p.loadIndex(ctx); err != nil {
		return part, err
	}
	p.memory.keep(p.indexItem)
	isSection := t.Manifests != allManifests && t.To == 0
	if first, end := t.Manifests[0], t.Manifests[1]; first < 0 || first > end || end > len(p.index.data) ||
		isSection && t.Digest != p.index.digest {
		return part, errChanged
	}
	if err := p.loadFiles(ctx, t.Manifests); err != nil {
		return part, err
	}
	if isSection {
		return p.encodePart(0, p.files.count, p.files.count)
	}
	p.memory.keep(p.filesItem)
	// DuckDB would ignore further plan tasks and miss their rows. Its tasks fit in one response,
	// unless the node that created them measured the files differently.
	if part, err = p.Part(t); source.Client == DuckDB && part.PlanTasks != nil {
		return generated.ScanTasks{}, errChanged
	}
	return part, err
}

// WorkOfRequest estimates the memory needed to serve a planTableScan request, without parsing its
// body.
func WorkOfRequest(body []byte) int64 {
	estimate := workEstimate(maxPartSize)
	_, _ = estimate.Write(body)
	return int64(estimate)
}

// WorkOfToken is like [WorkOfRequest], for a plan ID or plan task. A short token can expand to a
// long filter.
func WorkOfToken(token string) int64 {
	estimate := workEstimate(maxPartSize)
	if _, text := openToken(token); text != nil {
		_, _ = io.Copy(&estimate, text) // the parser reports a corrupt token
	}
	return int64(estimate)
}

// workEstimate is an io.Writer that sums the memory needed for JSON containing a filter: a few
// copies of the text, plus the parsed form of each value.
type workEstimate int64

func (e *workEstimate) Write(text []byte) (int, error) {
	const perByte, perValue = 4, 100
	*e += workEstimate(perByte*len(text) + perValue*bytes.Count(text, []byte(",")))
	return len(text), nil
}
