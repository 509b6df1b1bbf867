// Package cluster contains the conformance cases for multi-node catalogs and for restarts. The
// cases are listed in suite.go. The history case runs concurrent clients (run.go and client.go) and
// checks that their requests are linearizable (history.go).
package cluster

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/conformance/internal/sequence"
)

// Suite runs the cluster cases against a set of nodes. See conformance.Cluster for the meaning of
// its fields. The cases must not run in parallel.
type Suite struct {
	Restart                  func(ctx context.Context, node int) error
	RestartTimeout, Duration time.Duration
	// Restarts counts the completed restarts during which the node was seen to be down.
	Restarts int

	nodes []*rest.Client // sorted by URL
	given []*rest.Client // in the order that Restart expects
}

const (
	keySource         = "rest-catalog-open-api.yaml, parameter Idempotency-Key"
	concurrencySource = "Iceberg table spec, Optimistic Concurrency"
)

var definitions = []struct {
	id, title, source string
	level             runner.Level
	run               func(*Suite, *runner.Session) error
}{
	{"read-other-node", "every change is immediately visible on other nodes", concurrencySource, runner.Should, (*Suite).testReads},
	{"retry-other-node", "a retry on another node is replayed", keySource, runner.Must, (*Suite).testRetries},
	{"retry-after-restart", "a retry is replayed after all nodes have restarted", keySource, runner.Should, (*Suite).testRestart},
	{"history", "concurrent requests are linearizable, even while nodes restart", concurrencySource, runner.Should, (*Suite).testHistory},
}

// Cases returns the cases.
func (c *Suite) Cases() (cases []runner.Case) {
	for _, d := range definitions {
		description := runner.Description{Operation: runner.ServerWide, Server: true, ID: d.id, Title: d.title, Source: d.source, Level: d.level}
		cases = append(cases, runner.Case{Description: description, Run: func(s *runner.Session) error {
			s.Client, s.Nodes = c.nodes[0], c.nodes
			return d.run(c, s)
		}})
	}
	return cases
}

const oneNode = "needs the URLs of at least two nodes"

// testReads rotates the nodes so that each one writes and reads every kind of sequence, and returns
// the worst result.
func (c *Suite) testReads(s *runner.Session) (worst error) {
	if len(c.nodes) == 1 {
		return runner.SkipForOptions(oneNode)
	}
	for i := range c.nodes {
		s.WithChild(strconv.Itoa(i), func(child *runner.Session) {
			err := child.Conclude(sequence.CheckNodes(child, slices.Concat(c.nodes[i:], c.nodes[:i])))
			if i == 0 || runner.IsWorse(runner.Should, err, worst) {
				worst, s.Calls = err, child.Calls
			}
		})
	}
	return worst
}

func (c *Suite) testRetries(s *runner.Session) error {
	if len(c.nodes) == 1 {
		return runner.SkipForOptions(oneNode)
	}
	return keys.CheckRetriesOnOtherNodes(s)
}

func (c *Suite) testRestart(s *runner.Session) error {
	if c.Restart == nil {
		return runner.SkipForOptions("needs --restart")
	}
	before := c.Restarts
	err := keys.CheckRetriesAfterRestart(s, func() error {
		for i := range c.nodes {
			if err := c.restart(s.Ctx, i); err != nil {
				return err
			}
		}
		return nil
	})
	if unseen := len(c.nodes) - (c.Restarts - before); err == nil && unseen > 0 {
		return runner.Skipf("%d of %d nodes never stopped responding; check that the --restart command kills the node", unseen, len(c.nodes))
	}
	return err
}

// node returns the ith node, wrapping around.
func (c *Suite) node(i int) *rest.Client { return c.nodes[i%len(c.nodes)] }

// restart restarts a node and waits until it responds. Once started, it ignores cancellation, so
// that no node is left down.
func (c *Suite) restart(ctx context.Context, node int) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.RestartTimeout)
	defer cancel()
	var err error
	index := slices.Index(c.given, c.nodes[node])
	wasDown := c.nodes[node].HasOutageDuring(ctx, func() { err = c.Restart(ctx, index) })
	if err == nil {
		err = c.nodes[node].WaitUntilReady(ctx, c.RestartTimeout)
	}
	if err != nil {
		return runner.Transientf("restarting node %d: %s", index+1, c.nodes[node].MaskCredentials(err.Error()))
	}
	if wasDown {
		c.Restarts++
	}
	return nil
}
