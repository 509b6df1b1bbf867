//go:build interop

package production

import (
	"slices"
	"syscall"

	"github.com/onceberg/onceberg/internal/testkit/interop"
)

// raceAppends lets a rival overtake the first append to a new table, and then a later append. The slower writer must get
// a conflict and commit again. ClickHouse writes the requirement and the parent of a first append differently from Java.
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
		// Lost rows of this table do not disturb the later phases, so the day goes on.
		if err := e.checkRows(contested); err != nil {
			d.t.Error(err)
			continue
		}
		d.tables = append(d.tables, contested)
	}
}

// restartNodes replaces one node after the other. Each gets SIGTERM in the middle of a change, and must end without an error.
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

// killNodes kills a node in the middle of a change. Then it kills a node for each engine,
// when that node has applied a commit of the engine, and the response has not yet arrived.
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

// restartDatabase stops the database twice. The first outage hits the load with which each engine begins its round.
// The second outage begins in the middle of a change.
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

// failuresInOutage is the length of an outage in attempts of each engine. The proxy makes up to ten.
const failuresInOutage = 3

// countFailures returns the number of responses with 5xx for each engine.
func (d *day) countFailures() (counts []int64) {
	for _, e := range d.engines {
		counts = append(counts, e.balancer.failures.Load())
	}
	return counts
}
