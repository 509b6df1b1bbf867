package chaos

import "github.com/onceberg/onceberg/internal/workload"

// checkChains follows each table and view from its creation to its current metadata, checking that
// every version builds on the previous one.
func (c *checker) checkChains() {
	last := map[string]event{} // by row
	for _, e := range c.ledger.events {
		if !e.Entry {
			continue
		}
		before, known := last[e.ID]
		if known && e.From != before.To || e.Action != creates && !known {
			c.addViolation(brokenChain, "%v after %v", e, before)
		}
		switch e.Action {
		case creates:
			c.checkFirst(e)
		case changes:
			if known && e.Version != before.Version+1 {
				c.addViolation(brokenChain, "%v has version %d after %d", e, e.Version, before.Version)
			}
			c.checkStep(e)
		}
		last[e.ID] = e
		if e.Action == drops {
			delete(last, e.ID)
		}
	}
	for id, e := range last {
		if c.ledger.pointers[id] != e.To {
			c.addViolation(brokenChain, "%v is the last event, but the database has %q", e, c.ledger.pointers[id])
		}
	}
	for id, location := range c.ledger.pointers {
		if _, known := last[id]; !known {
			c.addViolation(brokenChain, "the database has %s, but there is no event for it", location)
		}
	}
	c.checkFiles()
}

// checkFirst checks the first version of a table or view.
func (c *checker) checkFirst(e event) {
	if file := c.ledger.files[e.To]; file != nil && len(file.Log) > 0 {
		c.addViolation(brokenChain, "%v is the first version, but has a metadata log: %v", e, file.Log)
	}
}

// checkStep compares a version's metadata with its predecessor's.
func (c *checker) checkStep(e event) {
	old, now := c.ledger.files[e.From], c.ledger.files[e.To]
	if old == nil || now == nil {
		return // checkFiles reports missing files
	}
	if now.UUID != old.UUID || now.ViewUUID != old.ViewUUID {
		c.addViolation(brokenChain, "%v changes the uuid", e)
	}
	if e.View {
		return // views have no metadata log
	}
	if n := len(now.Log); n == 0 || now.Log[n-1].File != e.From {
		c.addViolation(brokenChain, "%v: the metadata log does not contain the previous file: %v", e, now.Log)
	}
	// When it adds a snapshot, a node resets a timestamp that is over a minute ahead of its clock.
	corrected := now.CurrentID() != old.CurrentID() && old.Updated-now.Updated > 60_000
	if now.Updated < old.Updated && !corrected {
		c.addViolation(brokenChain, "%v: the timestamp decreases from %d to %d", e, old.Updated, now.Updated)
	}
	if now.CurrentID() == old.CurrentID() {
		return
	}
	if parent := now.parentOf(now.CurrentID()); parent != old.CurrentID() {
		c.addViolation(brokenChain, "%v: snapshot %d does not follow %d", e, now.CurrentID(), old.CurrentID())
	}
	if now.Sequence <= old.Sequence {
		c.addViolation(brokenChain, "%v: sequence number %d after %d", e, now.Sequence, old.Sequence)
	}
}

// parentOf returns the ID of a snapshot's parent, or workload.NoSnapshot.
func (m *metadataFile) parentOf(id int64) int64 {
	for _, s := range m.Snapshots {
		if s.ID == id && s.Parent != nil {
			return *s.Parent
		}
	}
	return workload.NoSnapshot
}

// checkFiles checks that the metadata files of all versions exist. A drop without purge keeps
// them.
func (c *checker) checkFiles() {
	for _, e := range c.ledger.events {
		if e.Entry && e.Action != drops && c.ledger.files[e.To] == nil {
			c.addViolation(missingFile, "%s of %v", e.To, e)
		}
	}
}
