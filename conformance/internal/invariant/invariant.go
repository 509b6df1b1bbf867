// Package invariant checks table and view metadata against the Iceberg table and view specs.
// [Check] validates one document, and [CheckChange] and [CheckClock] validate the transition
// between two.
//
// The functions are pure: they don't read the clock or send requests. They share no code with our
// servers. A rule has level Quality if the Iceberg libraries follow it but neither spec states or
// implies it.
//
// The rules cover timestamps, logs, metadata file names, IDs and the fields of each format version.
// A field that no update touches must not change. A table may omit its snapshot and metadata logs,
// or always leave them empty.
package invariant

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Sections of the specs, in the form of runner.Description.Source.
const (
	tableMetadata   = "Iceberg table spec, Table Metadata"
	tableFields     = "Iceberg table spec, Table Metadata Fields"
	nestedTypes     = "Iceberg table spec, Nested Types"
	schemaEvolution = "Iceberg table spec, Schema Evolution"
	partitioning    = "Iceberg table spec, Partitioning"
	sorting         = "Iceberg table spec, Sorting"
	snapshotFields  = "Iceberg table spec, Snapshots"
	references      = "Iceberg table spec, Snapshot References"
	statistics      = "Iceberg table spec, Table Statistics"
	upgradedLineage = "Iceberg table spec, Row Lineage for Upgraded Tables"
	formatChanges   = "Iceberg table spec, Version 2"
	metastoreTables = "Iceberg table spec, Metastore Tables"
	viewMetadata    = "Iceberg view spec, View Metadata"
	viewVersions    = "Iceberg view spec, Versions"
	representations = "Iceberg view spec, Representations"
	versionLog      = "Iceberg view spec, Version log"
)

// Violation is a rule that metadata breaks.
type Violation struct {
	Level runner.Level
	// Source is the section of the spec, such as "Iceberg view spec, Version log".
	Source string
	// Pointer is a JSON pointer into the response, such as "/metadata/snapshot-log/2".
	Pointer string
	// Text continues a sentence that begins with the pointer.
	Text string
	// Case is the OPERATION/CASE that reports the violation. Symptom distinguishes it from that
	// case's other violations.
	Case, Symptom string
}

// CaseID is the ID of the cases that report violations. The cases in OwnCases append "-FIELD" to
// it.
const CaseID = "invariants"

// OwnCases lists, by operation, the fields whose changes are reported by a dedicated case.
var OwnCases = map[string][]string{
	"updateTable": {"metadata-log", "snapshot-log", "last-updated-ms", "metadata-location"},
	"replaceView": {"version-log"},
}

func (v Violation) String() string { return fmt.Sprintf("%s %s (%s)", v.Pointer, v.Text, v.Source) }

// Harm returns the impact of the violation. The fields in OwnCases and a snapshot's optional schema
// ID are only bookkeeping, so they count as a wrong detail rather than wrong data.
func (v Violation) Harm() runner.Harm {
	isSchemaID := v.Symptom == runner.At+"/snapshots/0/schema-id"
	if v.Level == runner.Quality || isSchemaID || slices.Contains(slices.Concat(OwnCases["updateTable"], OwnCases["replaceView"]), v.field()) {
		return runner.WrongDetail
	}
	return runner.WrongData
}

// field returns the top-level metadata or response field that violates the rule.
func (v Violation) field() string {
	field, _, _ := strings.Cut(strings.TrimPrefix(v.Pointer[1:], "metadata/"), "/")
	return field
}

// findings collects violations.
type findings []Violation

// addf adds a violation at a path below the "metadata" field, or at a JSON pointer. Baselines
// identify the violations of a single document by their pointer.
func (f *findings) addf(level runner.Level, source, path, format string, args ...any) {
	if !strings.HasPrefix(path, "/") {
		path = "/metadata/" + path
	}
	*f = append(*f, Violation{Level: level, Source: source, Pointer: path, Text: fmt.Sprintf(format, args...)})
}

// addRulef is like addf, for a rule about changes. Users' baselines contain the rule's ID, so it
// must never change, even if it no longer resembles the message.
func (f *findings) addRulef(level runner.Level, source, path, id, format string, args ...any) {
	f.addf(level, source, path, format, args...)
	(*f)[len(*f)-1].Symptom = "-" + id
}

var indexes = regexp.MustCompile(`/\d+`)

// assignCases fills in the Case and Symptom of each violation, and returns the violations with the
// highest level first. isChange says whether they came from the change that produced d or from d
// itself.
func (f *findings) assignCases(d *Document, isChange bool) []Violation {
	for i := range *f {
		v, load, commit := &(*f)[i], "loadTable", "updateTable"
		if d.isView() {
			load, commit = "loadView", "replaceView"
		}
		if !isChange {
			v.Case, v.Symptom = load+"/"+CaseID, indexes.ReplaceAllString(v.Pointer, "/0")
			continue
		}
		field := v.field()
		if !strings.HasPrefix(v.Symptom, runner.At) {
			v.Symptom = field + v.Symptom
		}
		if v.Case = commit + "/" + CaseID; slices.Contains(OwnCases[commit], field) {
			v.Case += "-" + field
		}
	}
	slices.SortStableFunc(*f, func(a, b Violation) int { return b.Level.Rank() - a.Level.Rank() })
	return *f
}

// Check returns the violations in a single document, highest level first. A table must have been
// loaded with all of its snapshots. A nil document has no violations.
func Check(d *Document) []Violation {
	var f findings
	switch {
	case d == nil:
	case d.isView():
		f.checkView(d)
	default:
		f.checkTable(d)
	}
	return f.assignCases(d, false)
}

// Change is one transition of a table or view. No other client may have modified the object between
// the two documents.
type Change struct {
	Before, After *Document
	// Request is the JSON body, including "updates", of the one commit that the server accepted. It
	// is nil if the object should be unchanged, as after a rejected commit.
	Request []byte
}

// CheckChange returns the violations in a change, highest level first. It doesn't repeat the checks
// of [Check], nor verify that each update took effect. A change with a nil document has no
// violations.
func CheckChange(c Change) []Violation {
	return c.check((*findings).checkTableChange, (*findings).checkViewChange)
}

// CheckClock reports timestamps that should be the time of the change but were copied from older
// metadata.
//
// A correct server can repeat a timestamp if two commits fall within one tick of its clock. The
// result is therefore meaningful only if the caller paused between the two documents for longer
// than a tick plus the clock skew between the server's nodes.
func CheckClock(c Change) []Violation {
	return c.check((*findings).checkTableClock, (*findings).checkViewClock)
}

func (c Change) check(table, view func(*findings, *step)) []Violation {
	var f findings
	switch s := newStep(c); {
	case s == nil:
	case s.before.isView():
		view(&f, s)
	default:
		table(&f, s)
	}
	return f.assignCases(c.After, true)
}
