package commitcheck

// A load can come from a replica or a cache that lags. Such a version of the table lacks a commit that was
// applied, and it can fail the commit's requirements only because it is older than the version that the
// commit's writer has loaded, which is called the base here. This file compares a version with the base.

// hasUsedSequence reports whether a table has given the sequence number of a snapshot to any snapshot. The
// base has not, so the table is newer.
func (t *table) hasUsedSequence(added snapshot) bool {
	return added.Sequence > 0 && t.lastSequence() >= added.Sequence
}

// isBehindBase reports whether a version of the commit's table lacks snapshots that the base had.
func (c *Commit) isBehindBase(t *table) bool {
	if len(c.snapshots) == 0 || t.hasUsedSequence(c.snapshots[0]) {
		return false
	}
	first := c.snapshots[0]
	lacksParent := first.hasParent() && !t.mentions(*first.Parent)
	return lacksParent || t.lastSequence() < first.Sequence-1
}

// mayBeOlderThanBase reports whether a version of the commit's table may be older than the base. A version
// from before a rollback has all snapshots of the base, so only its time shows its age: the writer has made
// its snapshot after it has loaded the base.
func (c *Commit) mayBeOlderThanBase(t *table) bool {
	if len(c.snapshots) == 0 || t.hasUsedSequence(c.snapshots[0]) {
		return false
	}
	isOlderThanSnapshot := t.Updated != 0 && t.Updated < c.snapshots[0].Time
	return c.isBehindBase(t) || isOlderThanSnapshot
}
