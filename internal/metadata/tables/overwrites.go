package tables

import "slices"

// Some engines move a branch without asserting its state: ClickHouse on the first append to a
// table, and PyIceberg when one commit changes several branches. If a concurrent writer has
// appended in the meantime, the branch would lose that writer's rows. Apache's implementation
// detects this only through the sequence number of a snapshot that has a parent. It accepts a
// snapshot without one, because REPLACE TABLE adds such a snapshot too. We use the rest of the
// commit to tell the two cases apart.

// overwriteCheck detects snapshots in a commit that may omit a concurrent writer's rows.
type overwriteCheck struct {
	// replacesTable is true if the commit is meant to remove all rows, including concurrent
	// writers'.
	replacesTable bool
	// requiredRefs lists the refs whose state the commit asserts.
	requiredRefs []string
	// origins has an entry for each snapshot that the commit adds.
	origins map[int64]origin
}

// origin describes the table state that a new snapshot was based on.
type origin struct {
	// ancestor is the nearest ancestor that is not from the same commit, or noSnapshot.
	ancestor int64
	// mayBeStale is false if an unused sequence number proves that the writer saw the latest
	// snapshot. Format version 1 offers no such proof, because its sequence numbers are all 0.
	mayBeStale bool
}

// newOverwriteCheck infers from c whether the writer intends to replace the table.
func newOverwriteCheck(c *Commit) overwriteCheck {
	// Java sends these three updates with each REPLACE TABLE, even if they change nothing.
	replacesTable := c.hasUpdate("set-current-schema") && c.hasUpdate("set-default-spec") && c.hasUpdate("set-default-sort-order")
	return overwriteCheck{replacesTable: replacesTable, origins: map[int64]origin{}}
}

func (c *Commit) hasUpdate(name string) bool {
	return slices.ContainsFunc(c.parsed.Updates, func(update step) bool { return update.Name == name })
}

// require records that the commit has a requirement on ref.
func (r *overwriteCheck) require(ref string) { r.requiredRefs = append(r.requiredRefs, ref) }

// add records a snapshot that the commit adds.
func (r *overwriteCheck) add(added *snapshot, lastSequence int64) {
	parent := noSnapshot
	if added.parent != nil {
		parent = *added.parent
	}
	made, hasOwnParent := r.origins[parent]
	if !hasOwnParent {
		made = origin{ancestor: parent, mayBeStale: added.sequence <= lastSequence}
	}
	r.origins[added.id] = made
}

// losesRows reports whether moving branch between the two snapshots would lose another writer's
// rows.
func (r *overwriteCheck) losesRows(branch string, from, to int64) bool {
	if r.replacesTable || slices.Contains(r.requiredRefs, branch) {
		return false
	}
	_, isOwn := r.origins[from]
	made := r.origins[to]
	return !isOwn && made.mayBeStale && made.ancestor != from
}
