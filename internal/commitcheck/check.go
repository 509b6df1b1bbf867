package commitcheck

import (
	"slices"
	"strings"
)

// State says whether a commit was applied.
type State int

const (
	// Unknown means that the metadata proves neither of the other states.
	Unknown State = iota
	// Applied means that the commit was applied. Later commits may have undone its changes.
	Applied
	// NotApplied means that the commit is not in the history of this version of the table. An
	// in-flight request can still apply it, unless [Result.Superseded] is true.
	NotApplied
)

// String returns "unknown", "applied" or "not applied".
func (s State) String() string {
	switch s {
	case Applied:
		return "applied"
	case NotApplied:
		return "not applied"
	}
	return "unknown"
}

// Result is the result of [Check].
type Result struct {
	State State
	// KeepFiles is true if the table references the commit's files, or may do so. A server must
	// then not return a 4xx. It is always true for [Applied], and is true for [Unknown] if the
	// snapshots that would decide the state have expired or the table has a different snapshot with
	// the same ID.
	KeepFiles bool
	// Superseded is true if the state is [NotApplied] and cannot change, because another snapshot
	// has taken the sequence number of the commit's snapshot.
	Superseded bool
	// Partial is true if the table contains part of the commit but lacks one of its snapshots,
	// which an earlier commit with fewer updates can cause. The state is then [Unknown], and
	// KeepFiles is true.
	Partial bool
}

// Check calls [Parse] and [Commit.Check].
func Check(commit, metadata []byte) (Result, error) {
	c, err := Parse(commit)
	if err != nil {
		return Result{}, err
	}
	return c.Check(metadata)
}

// Check looks for the commit in table metadata: the content of a metadata file, or the "metadata"
// field of a loadTable response. It recognizes an expired snapshot as long as another snapshot
// names it as its parent or it appears in the snapshot log.
//
// Check decodes every snapshot, so a server can save time by checking only commits that have
// failed.
func (c *Commit) Check(metadata []byte) (Result, error) {
	if !c.IsRecognizable() {
		return Result{}, nil
	}
	t, err := parseTable(metadata)
	if err != nil {
		return Result{}, err
	}
	return c.check(t), nil
}

// check looks for a recognizable commit in t.
func (c *Commit) check(t *table) Result {
	isMentioned := false
	for _, added := range c.snapshots {
		isMentioned = isMentioned || t.mentions(*added.ID)
		if !isMentioned {
			continue
		}
		if found, ok := t.byID()[*added.ID]; ok && found.ManifestList != added.ManifestList {
			return Result{KeepFiles: true}
		}
	}
	switch {
	case c.creates && c.assignedUUID != "" && !strings.EqualFold(c.assignedUUID, t.UUID):
		return Result{KeepFiles: isMentioned}
	case c.creates && c.assignedUUID != "", isMentioned:
		if slices.ContainsFunc(c.snapshots, t.neverHad) {
			return Result{KeepFiles: true, Partial: true}
		}
		return Result{State: Applied, KeepFiles: true}
	case c.assertedUUID != "" && !strings.EqualFold(c.assertedUUID, t.UUID):
		return Result{} // the commit's table may have been renamed
	}
	return c.checkAbsent(t)
}

// checkAbsent returns the result for a commit none of whose snapshots t mentions. Commits are
// atomic, so proving one snapshot absent is enough.
func (c *Commit) checkAbsent(t *table) Result {
	isSameTable := c.assertedUUID != ""
	var isAbsent, isSuperseded bool
	for _, added := range c.snapshots {
		isAbsent = isAbsent || t.neverHad(added)
		if !added.hasParent() {
			continue // Iceberg lets a snapshot without a parent reuse a sequence number
		}
		isSameTable = isSameTable || t.mentions(*added.Parent)
		if added.Sequence > 0 {
			isSuperseded = isSuperseded || t.hasSequence(added.Sequence)
		}
	}

	switch {
	case !isAbsent:
		return Result{KeepFiles: len(t.Snapshots) > 0}
	case !isSameTable:
		return Result{}
	}
	return Result{State: NotApplied, Superseded: isSuperseded}
}

// neverHad reports whether added is absent from t and cannot have expired.
func (t *table) neverHad(added snapshot) bool {
	switch {
	case t.mentions(*added.ID):
		return false
	case added.Sequence <= 0:
		return t.hasAllSnapshotsSince(added)
	}
	return added.Sequence > t.lastSequence() || t.hasSequence(added.Sequence)
}
