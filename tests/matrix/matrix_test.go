package matrix

import (
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/internal/testkit"
)

var (
	runAll         = flag.Bool("all", false, "run every cell")
	scale          = flag.Float64("scale", 1, "run this many times the cells of the default selection")
	onlyCells      = flag.String("cells", "", "run the cells whose names match this regular `expression`")
	onlyParts      = flag.String("parts", "", "run only these `parts`, separated by commas: base, transaction, purge, missing, mount, routes, rollout, distance, quiet, old-java, registered, new-clients")
	onlyNode       = flag.String("node", "", "send the retries of every selected cell to this `node`: same, other-node or restarted")
	showSteps      = flag.Bool("steps", false, "print the requests of each cell and of its control")
	listCells      = flag.Bool("each", false, "print each cell that fails or has a limit")
	transcriptFile = flag.String("transcript", "", "write the responses and the counts of each cell to this `file`")
	updateGolden   = flag.Bool("update", false, "update the golden files")
)

// scenario is the part of a cell that is independent of the entry point.
type scenario struct {
	op     *operation
	engine *engine
	fault  *fault
	event  *event
	node   retryNode
}

func (s scenario) String() string {
	return path.Join(s.op.name, s.engine.name, s.fault.name, s.event.name, string(s.node))
}

type cell struct {
	part    string
	entry   *entry
	setup   *setup
	backend backend
	scenario
	ours, control result
}

func (c cell) String() string {
	return row{entry: c.entry, setup: c.setup, backend: c.backend}.String() + "/" + c.scenario.String()
}

// isWorse reports whether the cell has a harm that its control lacks. Losing files is worse than
// applying a change twice, and both are worse than a false rejection.
func (c cell) isWorse() bool {
	lesser := appliedTwice.when(c.control.harm&filesLost != 0) | falseRefusal.when(c.control.harm&(filesLost|appliedTwice) != 0)
	return c.ours.harm&^c.control.harm&^lesser != 0
}

func TestMatrix(t *testing.T) {
	pattern, err := regexp.Compile(*onlyCells)
	if err != nil {
		t.Fatalf("-cells: %v", err)
	}
	if !*runAll && *onlyCells == "" {
		pattern = nil
	}
	slog.SetDefault(noLog)
	debug.SetGCPercent(800)
	debug.SetMemoryLimit(1 << 30) // the transcript for -scale 10 takes 200 MB
	counts := &tally{worse: map[*limit]int{}, limited: map[*limit]int{}, failures: map[string][]string{}, bySetup: map[*setup]setupTally{}}
	counts.byPart = countsByPart{}
	for part := range strings.FieldsFuncSeq(*onlyParts, func(r rune) bool { return r == ',' }) {
		if !slices.ContainsFunc(families, func(f family) bool { return f.part == part }) {
			t.Fatalf("-parts: unknown part %q", part)
		}
	}
	if len(selectedNodes()) == 0 {
		t.Fatalf("-node: unknown node %q", *onlyNode)
	}
	var rows []row
	rows, counts.total = selectRows(pattern, selectedShare())
	if testkit.Short() && pattern == nil {
		rows = sampleRows(rows)
	}
	checkWitnesses(t)
	t.Cleanup(func() {
		counts.report(t)
		counts.checkGolden(t, rows)
	})
	runRows(t, rows, counts.add)
}

// runRows runs the rows in parallel subtests, and passes each finished cell to record.
func runRows(t *testing.T, rows []row, record func(*testing.T, cell)) {
	for _, r := range rows {
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { r.run(t, record) })
		})
	}
}

func (r row) run(t *testing.T, record func(*testing.T, cell)) {
	e, b := r.entry, r.backend
	ours, control := e.deploy(t, r.setup, b), e.deployControl(t, r.setup, b)
	for _, s := range r.scenarios {
		c := cell{part: r.part, entry: e, setup: r.setup, backend: b, scenario: s}
		c.run(ours, control)
		if *showSteps {
			t.Logf("%v: success %t, harm %v\n%s\ncontrol: success %t, harm %v\n%s", c, c.ours.isSuccess, c.ours.harm, strings.Join(c.ours.steps, "\n"),
				c.control.isSuccess, c.control.harm, strings.Join(c.control.steps, "\n"))
		}
		record(t, c)
	}
}

// run fills in the cell's result and, if needed, that of its control.
func (c *cell) run(ours, control *deployment) {
	c.ours = ours.run(c.scenario)
	if !c.ours.isCleanSuccess() || *showSteps { // no control can beat a clean success
		c.control = control.run(c.scenario)
		c.ours.harm |= blocked.when(c.isBlocked())
	}
}

// isBlocked reports whether onceberg kept a harmless request from succeeding.
func (c cell) isBlocked() bool {
	// This fault is the catalog's own 409, so passing it on blocks nothing. The proxy's control can
	// still succeed: if its guard can't verify a keyless 409 it returns 503, and the client's retry
	// finds the fault gone. If the 409 is false, judge reports the lost files.
	if c.entry.isProxy && c.fault.name == "half-transaction" && c.ours.last.is(409) {
		return false
	}
	return !c.ours.isSuccess && c.control.isCleanSuccess() && c.isHarmless()
}

// tally counts cells. It is safe for concurrent use.
type tally struct {
	mu                 sync.Mutex
	total, run, failed int
	worse              map[*limit]int // cells worse than their control; failing cells are under nil
	limited            map[*limit]int
	failures           map[string][]string // cell names by kind of failure
	bySetup            map[*setup]setupTally
	byPart             countsByPart
	transcript         []string
}

type setupTally struct{ run, worse int }

func (n *tally) add(t *testing.T, c cell) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if *transcriptFile != "" {
		n.transcript = append(n.transcript, c.transcriptLine())
	}
	n.byPart.add(c)
	ofSetup := n.bySetup[c.setup]
	if ofSetup.run++; c.isWorse() {
		ofSetup.worse++
	}
	n.bySetup[c.setup] = ofSetup
	if n.run++; c.ours.harm == 0 {
		return
	}
	l := c.findLimit()
	if *listCells {
		t.Logf("%v: %v, control %v, worse %t, limits %v", c, c.ours.harm, c.control.harm, c.isWorse(), c.limitNumbers())
	}
	if c.isWorse() {
		n.worse[l]++
	}
	if l != nil {
		n.limited[l]++
		return
	}
	n.failed++
	kind := fmt.Sprintf("%v (control %v) with %s for %s after %s", c.ours.harm, c.control.harm, c.setup.name, c.engine.name, c.event.name)
	if c.part != basePart {
		kind = fmt.Sprintf("%s: %v (control %v) after %s", c.backend.describe(c.part), c.ours.harm, c.control.harm, c.fault.name)
	}
	if len(c.ours.defects) > 0 {
		kind = c.ours.defects[0]
	}
	n.failures[kind] = append(n.failures[kind], c.String())
}

func (n *tally) report(t *testing.T) {
	for _, kind := range slices.Sorted(maps.Keys(n.failures)) {
		t.Errorf("%s: %d cells, such as %s", kind, len(n.failures[kind]), slices.Min(n.failures[kind]))
	}
	for i, l := range limits {
		t.Logf("limit %d, %d cells, %d worse than the control: %s", i+1, n.limited[l], n.worse[l], l.reason)
	}
	for _, s := range setups {
		t.Logf("set-up %s: %d cells, %d worse than the control", s.name, n.bySetup[s].run, n.bySetup[s].worse)
	}
	if *transcriptFile != "" {
		if err := writeTranscript(*transcriptFile, n.transcript); err != nil {
			t.Error(err)
		}
	}
	t.Logf("%d of %d cells have run; %d fail, and %d of these are worse than the control", n.run, n.total, n.failed, n.worse[nil])
	if n.run == 0 {
		t.Error("no cell is selected")
	}
}
