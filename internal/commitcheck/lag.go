package commitcheck

// A load may be served by a lagging replica or cache. Such a stale version of the table can lack a
// commit that was applied, and can fail the commit's requirements merely because it is older than
// the version that the writer loaded, called the base. This file compares a version with the base.

// hasUsedSequence reports whether t has reached added's sequence number. The base had not, so t is
// then newer than the base.
func (t *table) hasUsedSequence(added snapshot) bool {
	return added.Sequence > 0 && t.lastSequence() >= added.Sequence
}

// isBehindBase reports whether t lacks snapshots that the commit's base had.
func (c *Commit) isBehindBase(t *table) bool {
	if len(c.snapshots) == 0 || t.hasUsedSequence(c.snapshots[0]) {
		return false
	}
	first := c.snapshots[0]
	lacksParent := first.hasParent() && !t.mentions(*first.Parent)
	return lacksParent || t.lastSequence() < first.Sequence-1
}

// mayBeOlderThanBase reports whether t may predate the commit's base. A version from before a
// rollback has all of the base's snapshots, so only its timestamp reveals its age: the writer
// created its snapshot after loading the base.
func (c *Commit) mayBeOlderThanBase(t *table) bool {
	if len(c.snapshots) == 0 || t.hasUsedSequence(c.snapshots[0]) {
		return false
	}
	isOlderThanSnapshot := t.Updated != 0 && t.Updated < c.snapshots[0].Time
	return c.isBehindBase(t) || isOlderThanSnapshot
}
