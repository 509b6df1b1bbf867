package matrix

import (
	"cmp"
	"slices"
	"testing"
	"testing/synctest"
)

// retryNode says which node gets the mutation's later attempts. All nodes share the records and the
// catalog, but nothing in their memory.
type retryNode string

const (
	sameNode retryNode = ""
	// otherNode has served earlier cells, so it has learned how the server treats tokens.
	otherNode retryNode = "other-node"
	// restartedNode has just started. As in a deploy, the previous process finishes its requests;
	// the crash faults kill it instead.
	restartedNode retryNode = "restarted"
)

var retryNodes = []retryNode{sameNode, otherNode, restartedNode}

// on returns the scenario with its retries sent to node.
func (s scenario) on(node retryNode) scenario {
	s.node = node
	return s
}

// pickNode is the gateway's load balancer. Reads follow the latest attempt.
func (x exchange) pickNode() *node {
	var attempt int
	isMutation := x.request.Method != "GET"
	x.locked(func() {
		if isMutation {
			x.forwardedMutations++
		}
		attempt = x.forwardedMutations
	})
	s := x.server
	switch {
	case isMutation && s.backend.rollout.goesToOldNode(attempt):
		return s.liveNode(&s.oldNode, s.buildOld)
	case x.node == otherNode && attempt > 1:
		return s.liveNode(&s.secondNode, s.build)
	case x.node == restartedNode && attempt == 2 && isMutation:
		s.retireNode()
	}
	return s.liveNode(&s.node, s.build)
}

// TestRetryNodesShareNoMemory fails if a retry silently reaches the first attempt's process, which
// would remember the commit without a mark.
func TestRetryNodesShareNoMemory(t *testing.T) {
	volatile := &setup{name: "volatile", hasNoMarks: true}
	c := findCell(t, "register/defaults/router-bare/append/duckdb2/lost-after/token-expires")
	for _, node := range retryNodes {
		synctest.Test(t, func(t *testing.T) {
			for _, s := range []*setup{defaults, volatile} {
				want := filesLost.when(s == volatile && node != sameNode)
				if got := c.entry.deploy(t, s, c.backend).run(c.scenario.on(node)); got.harm != want {
					t.Errorf("setup %s, node %q: harm %v, want %v", s.name, node, got.harm, want)
				}
			}
		})
	}
}

// selectedNodes returns the values that -node allows.
func selectedNodes() []retryNode {
	if *onlyNode == "" {
		return retryNodes
	}
	return slices.DeleteFunc(slices.Clone(retryNodes), func(node retryNode) bool { return cmp.Or(string(node), "same") != *onlyNode })
}
