package matrix

import (
	"testing"
	"testing/synctest"
)

// This file covers rolling deploys, in which one node has the guard and another doesn't.

// rollout describes a two-node deployment. The zero value means only the entry point's node.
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

// goesToOldNode reports whether the gateway routes a mutation's nth attempt to the node without the
// guard. Reads always go to the new node, so the client sees the key lifetime if any node
// advertises it.
func (r rollout) goesToOldNode(n int) bool {
	return r.oldNodeGets == firstAttempt && n == 1 || r.oldNodeGets == allRetries && n > 1
}

// rolloutBackends returns backends such as mixed-retry-stock, named for the requests that the old
// node receives.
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

// TestRolloutNeedsHideLifetime checks that these cells can detect the problem: if the first new
// node advertises keys, Java retries an applied overwrite on the old node, gets 409, and deletes
// files that the table uses.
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
