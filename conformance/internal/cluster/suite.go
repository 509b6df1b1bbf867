// Package cluster contains the cases for several nodes of one catalog, and for restarts.
package cluster

import (
	"context"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/conformance/internal/sequence"
)

// Suite contains the nodes of one run. conformance.Cluster describes the fields. Its cases must not run in parallel.
type Suite struct {
	Nodes                    []*rest.Client
	Restart                  func(ctx context.Context, node int) error
	RestartTimeout, Duration time.Duration
	// Restarts counts the completed restarts that were visible from outside.
	Restarts int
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
	{"read-other-node", "each change is visible at once on another node", concurrencySource, runner.Should, (*Suite).testReads},
	{"retry-other-node", "a retry on another node is replayed", keySource, runner.Must, (*Suite).testRetries},
	{"retry-after-restart", "a retry after a restart of all nodes is replayed", keySource, runner.Should, (*Suite).testRestart},
	{"history", "the history of concurrent clients is linearizable, also during restarts", concurrencySource, runner.Should, (*Suite).testHistory},
}

// Descriptions describes the cases.
func Descriptions() (all []runner.Description) {
	for _, d := range definitions {
		all = append(all, runner.Description{Operation: runner.ServerWide, Server: true, ID: d.id, Title: d.title, Source: d.source, Level: d.level})
	}
	return all
}

// Cases returns the cases.
func (c *Suite) Cases() (cases []runner.Case) {
	for _, d := range definitions {
		cases = append(cases, runner.Case{Operation: runner.ServerWide, ID: d.id, Level: d.level, Run: func(s *runner.Session) error {
			s.Client, s.Nodes = c.Nodes[0], c.Nodes
			return d.run(c, s)
		}})
	}
	return cases
}

const oneNode = "the run has only one node"

func (c *Suite) testReads(s *runner.Session) error {
	if len(c.Nodes) == 1 {
		return runner.SkipForOptions(oneNode)
	}
	return sequence.CheckNodes(s, c.Nodes)
}

func (c *Suite) testRetries(s *runner.Session) error {
	if len(c.Nodes) == 1 {
		return runner.SkipForOptions(oneNode)
	}
	for i := range c.Nodes {
		next := c.node(i + 1)
		err := keys.CheckRetriesAfter(s, "on the node "+next.URL, func() error {
			s.Client = next
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Suite) testRestart(s *runner.Session) error {
	if c.Restart == nil {
		return runner.SkipForOptions("the case needs --restart")
	}
	before := c.Restarts
	err := keys.CheckRetriesAfter(s, "after a restart", func() error {
		for i := range c.Nodes {
			if err := c.restart(s.Ctx, i); err != nil {
				return err
			}
		}
		return nil
	})
	if unseen := len(c.Nodes) - (c.Restarts - before); err == nil && unseen > 0 {
		return runner.Skipf("%d of %d nodes kept their connections and responded throughout; does --restart kill them?", unseen, len(c.Nodes))
	}
	return err
}

// node returns the nodes in turn for growing numbers.
func (c *Suite) node(i int) *rest.Client { return c.Nodes[i%len(c.Nodes)] }

// restart restarts a node and waits until it responds. It completes after an interrupt, so that no node stays down.
func (c *Suite) restart(ctx context.Context, node int) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.RestartTimeout)
	defer cancel()
	var err error
	wasDown := c.Nodes[node].HasOutageDuring(ctx, func() { err = c.Restart(ctx, node) })
	if err == nil {
		err = c.Nodes[node].WaitUntilReady(ctx, c.RestartTimeout)
	}
	if err != nil {
		return runner.Transientf("restarting node %d: %s", node+1, c.Nodes[node].MaskCredentials(err.Error()))
	}
	if wasDown {
		c.Restarts++
	}
	return nil
}
