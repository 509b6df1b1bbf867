package tables

import "slices"

// Some engines send no requirement with the first append to a table. If a rival has appended meanwhile, such a commit
// would move the branch to a snapshot without the rival's rows. Apache's implementation accepts that, because REPLACE
// TABLE also adds a snapshot without a parent. Here the other parts of the commit tell the two apart.

// firstSnapshots finds the snapshots of a commit that may lack the rows of a rival.
type firstSnapshots struct {
	// replacesTable is true if the commit is meant to remove all rows, also those of concurrent writers.
	replacesTable bool
	// requiredRefs has the refs whose state the writer has seen.
	requiredRefs []string
	// unaware has the added snapshots whose writer may not have seen the newest snapshot of the table.
	unaware map[int64]bool
}

// newFirstSnapshots reads the writer's intention from a commit.
func newFirstSnapshots(c *Commit) firstSnapshots {
	// Java sends these three updates with each REPLACE TABLE, even if they change nothing.
	replacesTable := c.hasUpdate("set-current-schema") && c.hasUpdate("set-default-spec") && c.hasUpdate("set-default-sort-order")
	return firstSnapshots{replacesTable: replacesTable, unaware: map[int64]bool{}}
}

func (c *Commit) hasUpdate(name string) bool {
	return slices.ContainsFunc(c.parsed.Updates, func(update step) bool { return update.Name == name })
}

// require notes that the commit has a requirement for a ref.
func (f *firstSnapshots) require(ref string) { f.requiredRefs = append(f.requiredRefs, ref) }

// add notes a snapshot of the commit. Only an unused sequence number shows that the writer has seen the newest snapshot.
// Format version 1 has no such proof, because all its numbers are 0.
func (f *firstSnapshots) add(added *snapshot, lastSequence int64) {
	if added.parent == nil || *added.parent == noSnapshot {
		f.unaware[added.id] = added.sequence <= lastSequence
		return
	}
	f.unaware[added.id] = f.unaware[*added.parent]
}

// hidesRival reports whether a branch would lose the rows of another writer if it moved between two snapshots.
func (f *firstSnapshots) hidesRival(branch string, from, to int64) bool {
	if f.replacesTable || slices.Contains(f.requiredRefs, branch) {
		return false
	}
	_, isOwn := f.unaware[from]
	return f.unaware[to] && !isOwn
}
