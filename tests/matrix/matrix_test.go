package matrix

import (
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
)

var (
	runAll    = flag.Bool("all", false, "run every cell")
	scale     = flag.Float64("scale", 1, "run this many times the cells of the default selection")
	onlyCells = flag.String("cells", "", "run the cells whose names match this regular `expression`")
	showSteps = flag.Bool("steps", false, "print the requests of each cell and of its control")
	listCells = flag.Bool("each", false, "print each cell that fails or has a limit")
)

// scenario is the part of a cell that is the same for all entry points.
type scenario struct {
	op     *operation
	engine *engine
	fault  *fault
	event  *event
}

func (s scenario) String() string {
	return s.op.name + "/" + s.engine.name + "/" + s.fault.name + "/" + s.event.name
}

type cell struct {
	entry   *entry
	backend backend
	scenario
	ours, control result
}

func (c cell) String() string { return c.entry.name + "/" + c.backend.name + "/" + c.scenario.String() }

// isWorse reports whether the cell has a harm that its control lacks. Lost files are worse than a
// second application, and both are worse than a wrong message.
func (c cell) isWorse() bool {
	lesser := appliedTwice.when(c.control.harm&filesLost != 0) | falseRefusal.when(c.control.harm&(filesLost|appliedTwice) != 0)
	return c.ours.harm&^c.control.harm&^lesser != 0
}

func TestMatrix(t *testing.T) {
	pattern, err := regexp.Compile(*onlyCells)
	if err != nil {
		t.Fatalf("-cells: %v", err)
	}
	slog.SetDefault(noLog)
	startCompression(t)
	debug.SetGCPercent(800)
	counts := &tally{worse: map[*limit]int{}, limited: map[*limit]int{}, failures: map[string][]string{}}
	t.Cleanup(func() { counts.report(t) })
	for _, f := range families {
		rows, total := f.selectRows(pattern)
		counts.total += total
		for _, r := range rows {
			if len(r.scenarios) > 0 {
				t.Run(r.entry.name+"/"+r.backend.name, func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) { r.run(t, counts) })
				})
			}
		}
	}
}

func (r row) run(t *testing.T, counts *tally) {
	e, b := r.entry, r.backend
	ours, control := e.deploy(t, b), e.deployControl(t, b)
	for _, s := range r.scenarios {
		c := cell{entry: e, backend: b, scenario: s, ours: ours.run(s)}
		if !c.ours.isCleanSuccess() || *showSteps { // no control is better than a clean success
			c.control = control.run(s)
			c.ours.harm |= blocked.when(!c.ours.isSuccess && c.control.isCleanSuccess() && s.isHarmless())
		}
		if *showSteps {
			t.Logf("%v: success %t, harm %v\n%s\ncontrol: success %t, harm %v\n%s", c, c.ours.isSuccess, c.ours.harm, strings.Join(c.ours.steps, "\n"),
				c.control.isSuccess, c.control.harm, strings.Join(c.control.steps, "\n"))
		}
		counts.add(t, c)
	}
}

// tally counts cells. It is safe for concurrent use.
type tally struct {
	mu                 sync.Mutex
	total, run, failed int
	worse              map[*limit]int // than the control; nil has the cells that fail
	limited            map[*limit]int
	failures           map[string][]string // the names of cells by their kind
}

func (n *tally) add(t *testing.T, c cell) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.run++; c.ours.harm == 0 {
		return
	}
	l := c.findLimit()
	if *listCells {
		t.Logf("%v: %v, control %v, limit %d", c, c.ours.harm, c.control.harm, slices.Index(limits, l)+1)
	}
	if c.isWorse() {
		n.worse[l]++
	}
	if l != nil {
		n.limited[l]++
		return
	}
	n.failed++
	kind := fmt.Sprintf("%v (control %v) for %s after %s", c.ours.harm, c.control.harm, c.engine.name, c.event.name)
	n.failures[kind] = append(n.failures[kind], c.String())
}

func (n *tally) report(t *testing.T) {
	for _, kind := range slices.Sorted(maps.Keys(n.failures)) {
		t.Errorf("%s: %d cells, such as %s", kind, len(n.failures[kind]), slices.Min(n.failures[kind]))
	}
	for i, l := range limits {
		t.Logf("limit %d, %d cells, %d worse than the control: %s", i+1, n.limited[l], n.worse[l], l.reason)
		if n.limited[l] == 0 && n.run == n.total {
			t.Errorf("no cell needs limit %d", i+1)
		}
	}
	t.Logf("%d of %d cells have run; %d fail, and %d of these are worse than the control", n.run, n.total, n.failed, n.worse[nil])
	if n.run == 0 {
		t.Error("no cell is selected")
	}
}
