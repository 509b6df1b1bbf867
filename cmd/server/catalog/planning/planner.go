package planning

import (
	"bytes"
	"context"
	"io"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/work"
)

// Planner plans scans part by part, in limited memory. It is safe for concurrent use.
type Planner struct {
	cache        *cache
	maxManifests int
}

// NewPlanner returns a planner for snapshots with at most maxManifests manifests.
func NewPlanner(maxManifests int) *Planner { return &Planner{newCache(), maxManifests} }

// Source describes where a request finds the files of a scan, and who receives them.
type Source struct {
	Table Table
	Files iceio.IO
	// Authorize returns an error if the client may not read a manifest or a manifest list. The planner calls it for one file
	// in each folder, also if an earlier request has read the files. Optional.
	Authorize func(location string) error
	// Scope separates requests that must not share results, such as those of different principals, or for different partition
	// specs with the same ID.
	Scope  string
	Client Client
}

func (planner *Planner) newPlan(ctx context.Context, scan *Scan, source Source) *Plan {
	memory := &lease{cache: planner.cache, capacity: work.PlanMemory(ctx)}
	return &Plan{
		scan: scan, source: source, memory: memory, omitNulls: source.Client == PyIceberg,
		reader: &manifestReader{source.Files, planner.maxManifests, memory},
	}
}

// FirstPart returns the first files of a scan, and plan tasks for all others. Its errors are those of [Scan.PlanTable], or a
// 503 if other scans use the memory.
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

// Part returns the files of a plan task. If they do not fit into one response, the result has further plan tasks. The
// errors are those of [Planner.FirstPart].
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
	if part, err = p.Part(t); source.Client == DuckDB && part.PlanTasks != nil { // a large task of an older release
		return generated.ScanTasks{}, errChanged
	}
	return part, err
}

// WorkOfRequest estimates the bytes on which the server works for a planTableScan request, without parsing its body.
func WorkOfRequest(body []byte) int64 {
	estimate := workEstimate(maxPartSize)
	_, _ = estimate.Write(body)
	return int64(estimate)
}

// WorkOfToken is [WorkOfRequest] for a plan ID or a plan task. A short token can contain a long filter.
func WorkOfToken(token string) int64 {
	estimate := workEstimate(maxPartSize)
	if _, text := openToken(token); text != nil {
		_, _ = io.Copy(&estimate, text) // the parser reports a damaged token
	}
	return int64(estimate)
}

// workEstimate adds up the work for JSON with a filter: some copies of the text, and the parsed form of each value.
type workEstimate int64

func (e *workEstimate) Write(text []byte) (int, error) {
	const perByte, perValue = 4, 100
	*e += workEstimate(perByte*len(text) + perValue*bytes.Count(text, []byte(",")))
	return len(text), nil
}
