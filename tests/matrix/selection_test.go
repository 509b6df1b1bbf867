package matrix

import (
	"cmp"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

// row is a combination of entry point, setup and backend, with the scenarios selected for it.
type row struct {
	part      string
	entry     *entry
	setup     *setup
	backend   backend
	scenarios []scenario
}

func (r row) String() string { return r.entry.name + "/" + r.setup.name + "/" + r.backend.name }

// family is a group of rows that share the same scenarios. By default, the scenarios are dealt
// evenly across the rows in a fixed pseudorandom order. Each family is dealt independently, so
// adding one doesn't change the selection of the others.
type family struct {
	part      string // the name that -parts selects it by
	entries   []*entry
	scenarios func(*entry) []scenario
	// share is the fraction of scenarios that run by default. At 1, each runs on one row.
	share float64
}

// basePart is the part that combines the common backends, operations, faults and events.
const basePart = "base"

// The entry points within each of these groups share most of their code.
var (
	wrappingEntries = where(entries, func(e *entry) bool { return !e.isInside && !e.isClientSide() })
	insideEntries   = where(entries, func(e *entry) bool { return e.isInside })
	proxyEntries    = where(entries, func(e *entry) bool { return e.isProxy })
	clientEntries   = where(entries, func(e *entry) bool { return e.client != nil })
)

var families = []family{
	{basePart, wrappingEntries, (*entry).scenarios, 1},
	{basePart, insideEntries, (*entry).scenarios, 0.1},
	{basePart, proxyEntries, (*entry).scenarios, 0.1},
	{basePart, clientEntries, (*entry).scenarios, 0.1},
	{"transaction", transactionEntries, centralTransactionScenarios, 3},
	{"transaction", transactionEntries, otherTransactionScenarios, 0.1},
	{"purge", slices.Concat(wrappingEntries, insideEntries), purgeScenarios, 0.5},
	{"purge", proxyEntries, purgeScenarios, 0.05},
	{"purge", clientEntries, purgeScenarios, 0.1},
	{"missing", entriesBehindAuth, missingTableScenarios, 5},
	{"mount", mountEntries, (*entry).scenarios, 0.1},
	{"mount", mountTransactionEntries, centralTransactionScenarios, 0.5},
	{"routes", routesEntries, routesScenarios, 1},
	{"rollout", rolloutEntries, rolloutScenarios, 0.1},
	{"distance", withLatency(far, "-far", wrappingEntries, mountEntries), (*entry).scenarios, 0.15},
	{"distance", withLatency(far, "-far", proxyEntries), (*entry).scenarios, 0.02},
	{"distance", withLatency(far, "-far", clientEntries), (*entry).scenarios, 0.02},
	{"distance", withLatency(far, "-far", transactionEntries), centralTransactionScenarios, 1},
	{"quiet", withLatency(farQuiet, "-quiet", wrappingEntries, mountEntries), disconnectScenarios, 1},
	{"quiet", withLatency(farQuiet, "-quiet", transactionEntries), disconnectScenarios, 1},
	{oldJavaPart, proxyEntries, oldJavaScenarios, 1},
	{oldJavaPart, generatedEntries, oldJavaScenarios, 0.5},
	{oldJavaPart, routesEntries, oldJavaScenarios, 0.5},
	{registeredPart, wrappingEntries, registeredScenarios, 0.5},
	{registeredPart, proxyEntries, registeredScenarios, 0.25},
	{registeredPart, clientEntries, registeredScenarios, 0.5},
	{newClientsPart, wrappingEntries, newClientScenarios, 0.25},
	{newClientsPart, proxyEntries, newClientScenarios, 0.25},
	{newClientsPart, routesEntries, newClientCommits, 1},
	{newClientsPart, wrappingEntries, secretScenarios, 3},
	{newClientsPart, proxyEntries, secretScenarios, 1},
	{newClientsPart, routesEntries, secretCommits, 1},
}

func where[T any](items []T, matches func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !matches(item) })
}

func (f family) isSelected() bool {
	return *onlyParts == "" || slices.Contains(strings.Split(*onlyParts, ","), f.part)
}

// runsWhenReduced reports whether a selection smaller than the default includes a setup. The small
// parts would start most servers for only one or two cells, so they run just the defaults, unless
// they can't run with those.
func (f family) runsWhenReduced(s *setup) bool {
	return f.part == basePart || s == defaults || len(f.rows(defaults)) == 0
}

// raceShare scales down the selection under the race detector, which makes cells many times slower.
const raceShare = 0.02

// shortShare is the selection that -short samples. The core job runs all of it, with -scale.
const shortShare = 0.2

// sampleRows returns every eleventh row. A smaller share would save little, because most of the
// time then goes into starting each row's servers.
func sampleRows(rows []row) (sample []row) {
	for i := 0; i < len(rows); i += 11 {
		sample = append(sample, rows[i])
	}
	return sample
}

// selectedShare returns the size of the selection, as a multiple of the default.
func selectedShare() float64 {
	switch {
	case testkit.HasRaceDetector():
		return *scale * raceShare
	case testkit.Short():
		return *scale * shortShare
	}
	return *scale
}

// selectRows returns the rows with at least one selected scenario, and the total number of cells.
// It selects every cell that matches pattern or, if pattern is nil, a share of the default selection.
func selectRows(pattern *regexp.Regexp, share float64) (selected []row, total int) {
	for _, f := range families {
		all := shuffled(f.scenarios(f.entries[0]))
		for _, s := range setups {
			rows := f.rows(s)
			total += len(rows) * len(all) * len(retryNodes)
			if !f.isSelected() || len(rows) == 0 {
				continue
			}
			if pattern != nil {
				for i := range rows {
					rows[i].scenarios = rows[i].match(all, pattern)
				}
			} else if share >= 1 || f.runsWhenReduced(s) {
				deal(rows, all, s, f.share*share)
			}
			selected = append(selected, slices.DeleteFunc(rows, func(r row) bool { return len(r.scenarios) == 0 })...)
		}
	}
	return selected, total
}

// shuffled returns the scenarios in a fixed pseudorandom order.
func shuffled(all []scenario) (result []scenario) {
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(len(all)) {
		result = append(result, all[i])
	}
	return result
}

// deal distributes a share of the scenarios round-robin across a setup's rows. Within a row, the
// retry nodes take turns.
func deal(rows []row, all []scenario, s *setup, share float64) {
	count := int(share * float64(len(all)))
	if i := slices.Index(otherSetups, s); i >= 0 { // these setups split the scenarios between them
		first := i * len(all) / len(otherSetups)
		all, count = slices.Concat(all[first:], all[:first]), count/len(otherSetups)
	}
	nodes := selectedNodes()
	isDealt := map[*fault]bool{}
	give := func(n int) {
		round, i := n/len(all), n%len(all)
		number := (i + round) % len(rows)
		r := &rows[number]
		node := nodes[(number+len(r.scenarios))%len(nodes)]
		r.scenarios, isDealt[all[i].fault] = append(r.scenarios, all[i].on(node)), true
	}
	for n := range min(count, len(rows)*len(all)) {
		give(n)
	}
	for n := range all { // a small share can miss a fault that fits only one operation
		if !isDealt[all[n].fault] {
			give(n)
		}
	}
}

func (f family) rows(s *setup) (rows []row) {
	for _, e := range f.entries {
		for _, b := range e.backends {
			if s.fits(e, b) {
				rows = append(rows, row{part: f.part, entry: e, setup: s, backend: b})
			}
		}
	}
	return rows
}

func (r row) match(all []scenario, pattern *regexp.Regexp) (matches []scenario) {
	prefix := r.String() + "/"
	if start, _ := pattern.LiteralPrefix(); strings.HasPrefix(pattern.String(), "^") {
		if n := min(len(start), len(prefix)); start[:n] != prefix[:n] { // this saves millions of matches
			return nil
		}
	}
	for _, node := range selectedNodes() {
		for _, s := range all {
			if pattern.MatchString(prefix + s.on(node).String()) {
				matches = append(matches, s.on(node))
			}
		}
	}
	return matches
}

func (e *entry) scenarios() []scenario { return e.combine(operations, faults, events) }

// combine returns every valid combination of the given values with the entry point's clients.
func (e *entry) combine(operations []*operation, faults []*fault, events []*event) []scenario {
	if e.client != nil {
		return e.combineFor([]*engine{goProgram}, operations, faults, events)
	}
	return e.combineFor(engines, operations, faults, events)
}

// combineFor is like combine, for the given clients.
func (e *entry) combineFor(clients []*engine, operations []*operation, faults []*fault, events []*event) (all []scenario) {
	for _, op := range operations {
		for _, client := range clients {
			for _, f := range faults {
				if oneOf(cmp.Or(client.library, client.name), op.notIn) || f.only != nil && !f.only(op) {
					continue
				}
				for _, ev := range events {
					if ev.fits(op, f) && (!ev.onNetwork || e.isClientSide()) {
						all = append(all, scenario{op, client, f, ev, sameNode})
					}
				}
			}
		}
	}
	return all
}

// TestShortSelection checks that shortShare selects each row, and each operation, client, fault,
// event and node with each setup. Of the smaller parts, it selects each row with the defaults.
func TestShortSelection(t *testing.T) {
	if *runAll || *onlyCells != "" || *onlyParts != "" || *onlyNode != "" {
		t.Skip("the flags replace the selection")
	}
	type value struct {
		setup      *setup
		axis, name string
	}
	valuesOf := func(rows []row) map[value]bool {
		values := map[value]bool{}
		for _, r := range rows {
			values[value{r.setup, "row", r.String()}] = true
			for _, s := range r.scenarios {
				values[value{r.setup, "operation", s.op.name}], values[value{r.setup, "client", s.engine.name}] = true, true
				values[value{r.setup, "fault", s.fault.name}], values[value{r.setup, "event", s.event.name}] = true, true
				values[value{r.setup, "node", string(s.node)}] = true
			}
		}
		return values
	}
	short, _ := selectRows(nil, shortShare)
	has := valuesOf(short)
	for _, f := range families {
		if !slices.ContainsFunc(short, func(r row) bool { return r.part == f.part }) {
			t.Errorf("the part %s has no cells", f.part)
		}
		all := f.scenarios(f.entries[0])
		for _, s := range setups {
			rows := f.rows(s)
			if f.part == basePart {
				rows[0].scenarios = append(all, all[0].on(otherNode), all[0].on(restartedNode))
			} else if !f.runsWhenReduced(s) {
				continue
			}
			for v := range valuesOf(rows) {
				if !has[v] {
					t.Errorf("setup %s has no cell with %s %s", s.name, v.axis, v.name)
				}
			}
		}
	}
}
