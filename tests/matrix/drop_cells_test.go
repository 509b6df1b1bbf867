package matrix

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// This file covers two special drops: one with a purge, and one of a table that doesn't exist.

var (
	purge       = &operation{name: "purge-table", route: routes["dropTable"], query: "?purgeRequested=true", body: fixed("")}
	dropMissing = &operation{name: "drop-missing-table", route: routes["dropTable"], body: fixed(""), isMissing: true}
)

// slowFailures take long enough for a concurrent writer to change the table before the guard reads
// it.
var slowFailures = aroundChange(fault{name: "slow-500"}, func(context.Context, attempt) reply {
	sleep(shortDelay)
	return serviceFailure
})

func purgeScenarios(e *entry) []scenario {
	return e.combine([]*operation{purge}, slices.Concat(faults, slowFailures), events)
}

// withErrorType strips the error type from the 404 for a missing table, as one public catalog does.
func (op *operation) withErrorType(r reply) reply {
	if op.isMissing && r == notFound[tables] {
		return errorReply(404, "")
	}
	return r
}

var nameTaken = &event{name: "name-taken", isOtherWriter: true, happen: func(w *world) { w.objects[subject] = w.newObject(tables) }}

// missingTableScenarios lose the first attempt's 404. The retry must not drop a table that another
// client has created in the meantime.
func missingTableScenarios(e *entry) []scenario {
	losesResponse := func(f *fault) bool {
		return f.inGateway != nil && f.inHandler == nil && strings.HasSuffix(f.name, "-after") && isDistinct(f)
	}
	return e.combine([]*operation{dropMissing}, where(faults, losesResponse), []*event{nameTaken})
}

// entriesBehindAuth run the guard after authentication. A guard that runs earlier can't tell
// whether an untyped 404 is really a rejection of the caller.
var entriesBehindAuth = func() (all []*entry) {
	for _, e := range slices.Concat(wrappingEntries, insideEntries) {
		if !e.isAddedFirst {
			all = append(all, entryWith(e.name, where(e.backends, func(b backend) bool {
				return b.auth == onRouter || b.auth == beforeRouter || strings.HasSuffix(e.name, "-group")
			})))
		}
	}
	return all
}()

// TestMissingTableIsReplayed checks that the retry gets the stored 404, whereas TestMatrix would
// also accept "state unknown".
func TestMissingTableIsReplayed(t *testing.T) {
	s := scenario{dropMissing, engines[0], find(faults, func(f *fault) bool { return f.name == "lost-after" }), nameTaken, sameNode}
	for _, e := range entriesBehindAuth {
		synctest.Test(t, func(t *testing.T) {
			d := e.deploy(t, defaults, e.backends[0])
			d.forcesKeys = true
			got := d.run(s)
			if last := got.serverResponses[len(got.serverResponses)-1]; !got.last.is(404) || !strings.HasSuffix(last, "replayed") || got.harm != 0 {
				t.Errorf("%s/defaults/%s/%v: responses %q, harm %v; want a replayed 404", e.name, e.backends[0].name, s, got.serverResponses, got.harm)
			}
		})
	}
}
