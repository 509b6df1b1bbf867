package matrix

import (
	"math/rand/v2"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// row is an entry point on a backend, with its selected scenarios.
type row struct {
	entry     *entry
	backend   backend
	scenarios []scenario
}

// family is a group of entry points that have most of their code in common. By default, its scenarios
// are dealt out evenly to its rows, in a fixed random order.
type family struct {
	has func(*entry) bool
	// share is the part of the scenarios that run by default. With 1, each runs on one row.
	share float64
}

var families = []family{
	{func(e *entry) bool { return !e.isInside && !e.isBesideEngine() }, 1},
	{func(e *entry) bool { return e.isInside }, 0.1},
	{func(e *entry) bool { return e.isProxy }, 0.1},
	{func(e *entry) bool { return e.client != nil }, 0.1},
}

// raceShare reduces the selection for the race detector, with which a cell takes many times as long.
const raceShare = 0.02

func hasRaceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// selectRows applies the flags. total is the number of all cells of the family.
func (f family) selectRows(pattern *regexp.Regexp) (rows []row, total int) {
	for _, e := range entries {
		for _, b := range e.backends {
			if f.has(e) {
				rows = append(rows, row{entry: e, backend: b})
			}
		}
	}
	all := rows[0].entry.scenarios()
	total = len(rows) * len(all)
	if *runAll || *onlyCells != "" {
		for i := range rows {
			rows[i].scenarios = rows[i].match(all, pattern)
		}
		return rows, total
	}
	share := f.share * *scale
	if hasRaceDetector() {
		share *= raceShare
	}
	order := rand.New(rand.NewPCG(1, 1)).Perm(len(all))
	for n := range min(int(share*float64(len(all))), total) {
		round, i := n/len(all), n%len(all)
		r := &rows[(i+round)%len(rows)]
		r.scenarios = append(r.scenarios, all[order[i]])
	}
	return rows, total
}

func (r row) match(all []scenario, pattern *regexp.Regexp) []scenario {
	prefix := r.entry.name + "/" + r.backend.name + "/"
	return slices.DeleteFunc(slices.Clone(all), func(s scenario) bool { return !pattern.MatchString(prefix + s.String()) })
}

func (e *entry) scenarios() (all []scenario) {
	clients := engines
	if e.client != nil {
		clients = []*engine{goProgram}
	}
	for _, op := range operations {
		for _, client := range clients {
			for _, f := range faults {
				if strings.Contains(op.notIn, client.name) || f.only != nil && !f.only(op) {
					continue
				}
				for _, ev := range events {
					if (ev.only == nil || ev.only(op)) && (!ev.onNetwork || e.isBesideEngine()) {
						all = append(all, scenario{op, client, f, ev})
					}
				}
			}
		}
	}
	return all
}
