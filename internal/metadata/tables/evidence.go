package tables

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/commitcheck"
	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// Evidence is what one version of a table shows about a commit. It says nothing about later
// versions, except as described at [Commit.IsOrdered].
type Evidence int

const (
	// Inconclusive means that expired snapshots or schemas may hide the commit.
	Inconclusive Evidence = iota
	// Present means that the version contains at least a part of the commit.
	Present
	// Unused means that the version uses none of the commit's files. The commit may still have
	// been applied, and then expired without descendants.
	Unused
	// Absent means that the version's history does not contain the commit.
	Absent
	// Predates is like Absent, and the version has not reached the commit's sequence number or
	// column IDs.
	Predates
)

// AddsSnapshots reports whether the commit adds at least one snapshot.
func (c *Commit) AddsSnapshots() bool { return c.hasUpdate("add-snapshot") }

// HasSequenceNumber reports whether the commit adds a snapshot of format version 2 or later.
func (c *Commit) HasSequenceNumber() bool {
	return c.addsSnapshot(func(added *snapshot) bool { return added.sequence > 0 })
}

// IsOrdered reports whether a table accepts the commit only while its evidence is [Predates]. The
// first version with any other evidence is then the only one that the commit can have produced.
func (c *Commit) IsOrdered() bool {
	isUnordered := func(added *snapshot) bool { return !added.isOrdered() }
	return c.AddsSnapshots() && !c.Creates() && !c.addsSnapshot(isUnordered)
}

// isOrdered reports whether the snapshot needs an unused sequence number. A snapshot without a
// parent may reuse one, and format version 1 has none.
func (s *snapshot) isOrdered() bool { return s.sequence > 0 && s.hasParent() }

func (s *snapshot) hasParent() bool { return s.parent != nil && *s.parent != noSnapshot }

// EvidenceIn looks for the commit in one version of a table. An ordinary conflict is decided by
// sequence numbers, without decoding all snapshots.
func (c *Commit) EvidenceIn(t *Table) (Evidence, error) {
	version, err := t.content()
	if err != nil {
		return Inconclusive, metadata.FileError(t.MetadataLocation, err)
	}
	if c.reused != nil {
		return c.reused.evidenceIn(version), nil
	}
	if !c.Creates() {
		if evidence := c.quickEvidence(version); evidence != Inconclusive {
			return evidence, nil
		}
	}

	found, err := c.Check(t)
	// Without a UUID, Check also keeps the files of a creation whose snapshot may merely have expired.
	isIdentifiedCreation := c.Creates() && (c.hasUpdate("assign-uuid") || c.quickEvidence(version) == Present)
	switch {
	case err != nil:
		return Inconclusive, err
	case found.State == commitcheck.Applied, found.Partial, found.KeepFiles && isIdentifiedCreation:
		return Present, nil
	case found.KeepFiles:
		return Inconclusive, nil
	case c.Creates(), c.AssertsOtherUUID(version.UUID), !c.HasSequenceNumber():
		return Absent, nil
	case c.addsSnapshot(version.predates), c.addsSnapshot(version.displaces):
		return Absent, nil // a commit is atomic, so a proof for one of its snapshots is enough
	case version.snapshots.Len() == 0:
		return Unused, nil
	case c.addsSnapshot(version.mayHaveLost):
		// Check saw another snapshot with the commit's sequence number. One of the two has no
		// parent, so the table may have accepted both.
		return Inconclusive, nil
	case c.IsOrdered(): // a later REPLACE TABLE may have reused the number
		return Unused, nil
	}
	return Absent, nil
}

// HasParentIn reports whether a version of a table lists the parent of a snapshot of the commit.
func (c *Commit) HasParentIn(t *Table) (bool, error) {
	version, err := t.content()
	if err != nil {
		return false, metadata.FileError(t.MetadataLocation, err)
	}
	return c.addsSnapshot(func(added *snapshot) bool { return added.hasParent() && version.snapshots.Has(*added.parent) }), nil
}

// quickEvidence returns what snapshot IDs and sequence numbers alone prove.
func (c *Commit) quickEvidence(version *content) Evidence {
	isListed := func(added *snapshot) bool { return version.snapshots.Has(added.id) }
	isTooLate := func(added *snapshot) bool { return !version.predates(added) }
	isUndecided := func(added *snapshot) bool { return isTooLate(added) && !version.displaces(added) }
	switch {
	case !c.AddsSnapshots():
		return Absent
	case c.addsSnapshot(isListed):
		return Present
	case c.addsSnapshot(isUndecided):
		return Inconclusive
	case c.addsSnapshot(isTooLate):
		return Absent
	}
	return Predates
}

// AssertsOtherUUID reports whether the commit requires a table UUID other than uuid.
func (c *Commit) AssertsOtherUUID(uuid string) bool {
	return slices.ContainsFunc(c.parsed.Requirements, func(r step) bool {
		return r.Name == "assert-table-uuid" && !strings.EqualFold(r.Members.String("uuid"), uuid)
	})
}

// predates reports whether the table has not reached the sequence number of added.
func (c *content) predates(added *snapshot) bool { return added.sequence > c.lastSequence }

// displaces reports whether the table has a snapshot that excludes added, because both need the
// same unused sequence number.
func (c *content) displaces(added *snapshot) bool {
	if !added.isOrdered() {
		return false
	}
	for _, item := range slices.Backward(c.snapshots.Items()) {
		if sequenceOf(item.Text) == added.sequence && parentOf(item.Text) != noSnapshot {
			return true
		}
	}
	return false
}

// mayHaveLost reports whether added could be an expired ancestor of one of the table's snapshots.
func (c *content) mayHaveLost(added *snapshot) bool {
	return slices.ContainsFunc(c.snapshots.Items(), func(item metadata.Item[int64]) bool {
		parent := parentOf(item.Text)
		hasExpiredParent := parent != noSnapshot && !c.snapshots.Has(parent)
		return hasExpiredParent && sequenceOf(item.Text) > added.sequence
	})
}

// sequenceOf returns a snapshot's sequence number, or 0.
func sequenceOf(text rawjson.Value) int64 {
	number, _ := rawjson.AsInt64(rawjson.Member(text, "sequence-number"))
	return number
}

// parentOf returns the ID of a snapshot's parent, or noSnapshot.
func parentOf(text rawjson.Value) int64 {
	id, err := rawjson.AsInt64(rawjson.Member(text, "parent-snapshot-id"))
	if err != nil {
		return noSnapshot
	}
	return id
}
