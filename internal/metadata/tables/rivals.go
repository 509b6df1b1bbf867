package tables

import "slices"

// Some engines move a branch without a requirement for it: ClickHouse with the first append to a table, and PyIceberg
// if one commit changes several branches. If a rival has appended meanwhile, the branch would lose the rival's rows.
// Apache's implementation notices that only by the sequence number of a snapshot with a parent. It accepts one without a
// parent, because REPLACE TABLE adds such a snapshot too. Here the other parts of the commit tell the two apart.

// overwriteCheck finds the snapshots of a commit that may lack the rows of a rival.
type overwriteCheck struct {
	// replacesTable is true if the commit is meant to remove all rows, also those of concurrent writers.
	replacesTable bool
	// requiredRefs has the refs whose state the writer has seen.
	requiredRefs []string
	// origins has an entry for each snapshot that the commit adds.
	origins map[int64]origin
}

// origin is the state of the table for which a writer has made a snapshot.
type origin struct {
	// ancestor is the nearest ancestor that is not from the same commit, or noSnapshot.
	ancestor int64
	// mayBeStale is false if an unused sequence number shows that the writer has seen the newest snapshot. Format version 1
	// has no such proof, because all its numbers are 0.
	mayBeStale bool
}

// newOverwriteCheck reads the writer's intention from a commit.
func newOverwriteCheck(c *Commit) overwriteCheck {
	// Java sends these three updates with each REPLACE TABLE, even if they change nothing.
	replacesTable := c.hasUpdate("set-current-schema") && c.hasUpdate("set-default-spec") && c.hasUpdate("set-default-sort-order")
	return overwriteCheck{replacesTable: replacesTable, origins: map[int64]origin{}}
}

func (c *Commit) hasUpdate(name string) bool {
	return slices.ContainsFunc(c.parsed.Updates, func(update step) bool { return update.Name == name })
}

// require notes that the commit has a requirement for a ref.
func (r *overwriteCheck) require(ref string) { r.requiredRefs = append(r.requiredRefs, ref) }

// add notes a snapshot of the commit.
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

// losesRows reports whether a branch would lose the rows of another writer if it moved between two snapshots.
func (r *overwriteCheck) losesRows(branch string, from, to int64) bool {
	if r.replacesTable || slices.Contains(r.requiredRefs, branch) {
		return false
	}
	_, isOwn := r.origins[from]
	made := r.origins[to]
	return !isOwn && made.mayBeStale && made.ancestor != from
}
