package matrix

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// This file has the cells of two special drops: one with a purge, and one of a table that does not exist.

var (
	purge       = &operation{name: "purge-table", route: routes["dropTable"], query: "?purgeRequested=true", body: fixed("")}
	dropMissing = &operation{name: "drop-missing-table", route: routes["dropTable"], body: fixed(""), isMissing: true}
)

// slowFailures take so long that a rival could change the table before the guard reads it.
var slowFailures = aroundChange(fault{name: "slow-500"}, func(context.Context, attempt) reply {
	sleep(shortDelay)
	return serviceFailure
})

func purgeScenarios(e *entry) []scenario {
	return e.combine([]*operation{purge}, slices.Concat(faults, slowFailures), events)
}

// withErrorType removes the type from the 404 for a missing table, as one public catalog does.
func (op *operation) withErrorType(r reply) reply {
	if op.isMissing && r == notFound[tables] {
		return errorReply(404, "")
	}
	return r
}

var nameTaken = &event{name: "name-taken", isRival: true, happen: func(w *world) { w.objects[subject] = w.newObject(tables) }}

// missingTableScenarios lose the 404 of the first attempt. The retry must not drop a table that a rival has created since.
func missingTableScenarios(e *entry) []scenario {
	losesResponse := func(f *fault) bool {
		return f.inGateway != nil && f.inHandler == nil && strings.HasSuffix(f.name, "-after") && isDistinct(f)
	}
	return e.combine([]*operation{dropMissing}, where(faults, losesResponse), []*event{nameTaken})
}

// entriesBehindAuth have the guard behind the authentication. Before it, a 404 without a type may hide a refused caller.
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

// TestMissingTableIsReplayed checks that the retry gets the stored 404. The matrix would also accept an unknown state.
func TestMissingTableIsReplayed(t *testing.T) {
	s := scenario{dropMissing, engines[0], find(faults, func(f *fault) bool { return f.name == "lost-after" }), nameTaken}
	for _, e := range entriesBehindAuth {
		synctest.Test(t, func(t *testing.T) {
			got := e.deploy(t, defaults, e.backends[0]).run(s)
			if last := got.serverResponses[len(got.serverResponses)-1]; !got.last.is(404) || !strings.HasSuffix(last, "replayed") || got.harm != 0 {
				t.Errorf("%s/defaults/%s/%v: responses %q, harm %v; want a replayed 404", e.name, e.backends[0].name, s, got.serverResponses, got.harm)
			}
		})
	}
}
