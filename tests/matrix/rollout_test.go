package matrix

import (
	"testing"
	"testing/synctest"
)

// This file has the cells of a rolling deploy, in which one node has the guard and another node does not.

// rollout describes a deployment with two nodes. The zero value has only the node of the entry point.
type rollout struct {
	oldNodeGets   requests
	hidesLifetime bool
}

// requests selects some of the client's mutations.
type requests string

const (
	noRequest    requests = ""
	firstAttempt requests = "first"
	allRetries   requests = "retry"
)

// goesToOldNode reports whether the gateway sends a request to the node without the guard. Reads go to the new
// node, so a client finds the lifetime of keys if any node advertises it.
func (x exchange) goesToOldNode() bool {
	gets := x.server.backend.rollout.oldNodeGets
	if gets == noRequest || x.request.Method == "GET" {
		return false
	}
	var isFirst bool
	x.locked(func() { isFirst, x.forwardedMutations = x.forwardedMutations == 0, x.forwardedMutations+1 })
	return isFirst == (gets == firstAttempt)
}

// rolloutBackends returns backends such as mixed-retry-stock, whose name says which requests the old node gets.
func rolloutBackends(auth place) (all []backend) {
	for _, gets := range []requests{firstAttempt, allRetries} {
		r := rollout{oldNodeGets: gets, hidesLifetime: true}
		all = append(all,
			backend{name: "mixed-" + string(gets) + "-stock", auth: auth, isStock: true, rollout: r},
			backend{name: "mixed-" + string(gets) + "-bare", auth: auth, rollout: r})
	}
	return all
}

var rolloutEntries = []*entry{
	entryWith("echo4", rolloutBackends(onRouter)),
	entryWith("echo5-group", rolloutBackends(onGroup)),
	entryWith("http", rolloutBackends(onRouter)),
	entryWith("http-first", rolloutBackends(onRouter)),
	entryWith("register", rolloutBackends(onRouter)),
	entryWith("handler", rolloutBackends(onRouter)),
}

func rolloutScenarios(e *entry) []scenario {
	return e.combine(operations, where(faults, isDistinct), plainEvents)
}

// TestRolloutNeedsHideLifetime checks that the cells can see the fault: if the first new node advertises keys,
// Java repeats an applied overwrite on the old node, gets 409, and deletes files that the table uses.
func TestRolloutNeedsHideLifetime(t *testing.T) {
	for _, e := range rolloutEntries {
		synctest.Test(t, func(t *testing.T) {
			c := findCell(t, e.name+"/defaults/mixed-retry-stock/overwrite/java1.12/lost-after/nothing")
			for hides, want := range map[bool]harm{true: 0, false: filesLost} {
				c.backend.rollout.hidesLifetime = hides
				if got := e.deploy(t, defaults, c.backend).run(c.scenario); got.harm != want {
					t.Errorf("%v with HideLifetime %t: harm %v, want %v", c, hides, got.harm, want)
				}
			}
		})
	}
}
