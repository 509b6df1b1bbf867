package matrix

import (
	"slices"
	"testing"
	"testing/synctest"
)

// checkWitnesses fails unless each limit's witness is harmed and only that limit excuses it.
// Witnesses run on their own servers and outside any subtest, so no selection can change or skip
// them. They don't add to the counts.
func checkWitnesses(t *testing.T) {
	for i, l := range limits {
		number := i + 1
		if l.witness == "" {
			t.Errorf("limit %d has no witness: %s", number, l.reason)
			continue
		}
		c := runWithControl(t, l.witness)
		switch excusedBy := c.limitNumbers(); {
		case c.ours.harm == 0:
			t.Errorf("witness %v no longer needs limit %d; remove the limit or find another witness", c, number)
		case !slices.Equal(excusedBy, []int{number}):
			t.Errorf("witness %v has harm %v, excused by limits %v; want only limit %d", c, c.ours.harm, excusedBy, number)
		case l.mayExceedControl && !c.isWorse():
			t.Errorf("witness %v is no worse than its control, but limit %d sets mayExceedControl", c, number)
		}
	}
}

// The catalog's 409 for half a transaction is harmless only if that half was rolled back.
func TestCatalogConflictVerdict(t *testing.T) {
	for name, want := range map[string]harm{
		"proxy-keys/transactional/memory/transaction/duckdb/half-transaction/reads-lag-far": 0,
		"echo4/defaults/router-bare/transaction/java1.11/half-transaction/renamed":          filesLost,
	} {
		c := runWithControl(t, name)
		if !c.ours.last.is(409) || c.ours.harm != want {
			t.Errorf("%s ended in %d with harm %v, want 409 with %v", name, c.ours.last.status, c.ours.harm, want)
		}
	}
}

// runWithControl runs the named cell and its control on new servers.
func runWithControl(t *testing.T, name string) cell {
	c := findCell(t, name)
	synctest.Test(t, func(t *testing.T) {
		c.run(c.entry.deploy(t, c.setup, c.backend), c.entry.deployControl(t, c.setup, c.backend))
	})
	return c
}
