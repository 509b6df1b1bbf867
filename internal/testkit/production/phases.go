//go:build interop

package production

import (
	"slices"
	"syscall"

	"github.com/onceberg/onceberg/internal/testkit/interop"
)

// raceAppends has a concurrent writer overtake the first append to a new table, and then a later
// append. The slower writer must get a conflict and commit again. It covers both ClickHouse and
// Java, because they encode the requirement and parent of a first append differently.
func (d *day) raceAppends() {
	otherWriter := d.engine(interop.PyIcebergClient)
	for _, e := range []*engine{d.engine(interop.ClickHouseClient), d.engine(interop.JavaClient)} {
		contested := &table{name: sharedNamespace + ".race_" + e.namespace}
		d.must(otherWriter.run("create", contested.name))
		for range 2 {
			s := d.newShift()
			commit := s.arm(&e.balancer.beforeCommit)
			insert := contested.planInsert()
			s.workers.Go(func() error { return e.run(insert...) })
			s.waitFor("the append of "+e.namespace, commit.hasRequest.Load)
			d.must(otherWriter.run(contested.planInsert()...))
			commit.release()
			d.must(s.workers.Wait())
		}
		// Rows lost from this table don't affect later phases, so keep going.
		if err := e.checkRows(contested); err != nil {
			d.t.Error(err)
			continue
		}
		d.tables = append(d.tables, contested)
	}
}

// restartNodes performs a rolling restart. Each node receives SIGTERM in the middle of a change and
// must exit cleanly.
func (d *day) restartNodes() {
	d.workDuring(func(s *shift) {
		for _, n := range d.nodes {
			s.waitFor("the start of "+n.name, n.isReady)
			upload := s.holdNext(&n.upload, "a change on "+n.name)
			stopped := make(chan error, 1)
			go func() { stopped <- n.process.Stop(syscall.SIGTERM) }()
			s.waitFor("the shutdown of "+n.name, func() bool { return !n.isReady() })
			upload.release()
			d.must(<-stopped)
			d.must(n.process.Err())
			d.startNode(n)
		}
	})
}

// killNodes kills a node in the middle of a change. Then, for each engine, it kills the node that
// has just applied the engine's commit, before the response is delivered.
func (d *day) killNodes() {
	d.workDuring(func(s *shift) {
		kill := func(n *node, request *hold) {
			before := d.countFailures()
			d.must(n.process.Kill())
			request.release()
			s.waitFor("a request that the crash has hit", func() bool { return !slices.Equal(d.countFailures(), before) })
			d.startNode(n)
		}
		first := d.nodes[0]
		kill(first, s.holdNext(&first.upload, "a change on "+first.name))
		for _, e := range d.engines {
			commit := s.holdNext(&e.balancer.afterCommit, "a commit of "+e.namespace)
			kill(commit.node, commit)
		}
	})
}

// restartDatabase causes two database outages. The first hits the table load that begins each
// engine's round, and the second starts in the middle of a change.
func (d *day) restartDatabase() {
	before := d.countFailures()
	d.database.Stop(d.t)
	d.workDuring(func(s *shift) {
		for i, e := range d.engines {
			s.waitFor("failed loads of "+e.namespace, func() bool { return e.balancer.failures.Load() >= before[i]+failuresInOutage })
		}
		d.database.Start(d.t)
	})

	d.workDuring(func(s *shift) {
		upload := s.holdNext(&d.nodes[0].upload, "a change on "+d.nodes[0].name)
		before = d.countFailures()
		d.database.Stop(d.t)
		upload.release()
		s.waitFor("a request that the outage has hit", func() bool { return !slices.Equal(d.countFailures(), before) })
		d.database.Start(d.t)
	})
}

// failuresInOutage is how many failed attempts each engine sees before the outage ends. The proxy
// makes up to ten attempts.
const failuresInOutage = 3

// countFailures returns the number of 5xx responses per engine.
func (d *day) countFailures() (counts []int64) {
	for _, e := range d.engines {
		counts = append(counts, e.balancer.failures.Load())
	}
	return counts
}
