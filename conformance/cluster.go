package conformance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/cluster"
	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// ClusterSuite is the value of Report.Suite in reports from RunCluster.
const ClusterSuite = "cluster"

// Defaults for Cluster.
const (
	DefaultClusterDuration = 10 * time.Second
	DefaultRestartTimeout  = 2 * time.Minute
)

// Cluster describes the nodes of one catalog.
type Cluster struct {
	// Nodes contains the URL of each node, in any order. One node is enough to test restarts.
	Nodes []string
	// Restart, if set, kills and restarts the node at the given index in Nodes. It need not wait
	// for the node to become ready.
	Restart func(ctx context.Context, node int) error
	// RestartTimeout is how long a node has to respond after Restart is called.
	RestartTimeout time.Duration
	// Duration is how long the concurrent clients run. They keep going until every node has been
	// restarted once.
	Duration time.Duration
}

func (c Cluster) validate() error {
	switch {
	case len(c.Nodes) == 0 || len(c.Nodes) == 1 && c.Restart == nil:
		return errors.New("a cluster needs the URLs of at least two nodes, or one URL and --restart")
	case c.Duration < 0 || c.RestartTimeout < 0:
		return fmt.Errorf("the duration (%v) and the restart timeout (%v) must not be negative", c.Duration, c.RestartTimeout)
	}
	return nil
}

// RunCluster tests whether the nodes behave like a single catalog. While restarting nodes, it sends
// requests to one node, then retries them and reads the results on others.
//
// The settings in target apply to all nodes, and its URL is ignored. Options.Duplicates sets the
// number of concurrent clients. Errors and context cancellation are handled as in Run.
func RunCluster(ctx context.Context, target Target, c Cluster, options Options) (*Report, error) {
	report := &Report{Suite: ClusterSuite, Cases: ClusterCases()}
	if err := report.runCluster(ctx, target, c, options.withDefaults()); err != nil {
		return nil, runError{err}
	}
	return report, nil
}

func (r *Report) runCluster(ctx context.Context, target Target, c Cluster, options Options) error {
	suite := &cluster.Suite{
		Restart: c.Restart, RestartTimeout: cmp.Or(c.RestartTimeout, DefaultRestartTimeout), Duration: cmp.Or(c.Duration, DefaultClusterDuration),
	}
	if err := errors.Join(c.validate(), options.validate(suite.Cases())); err != nil {
		return err
	}
	var nodes []*rest.Client
	for i, address := range c.Nodes {
		target.URL = address
		if err := target.validate(); err != nil {
			return fmt.Errorf("node %d: %w", i+1, err)
		}
		client, err := connect(ctx, target, options)
		if err != nil {
			return fmt.Errorf("node %d: %w", i+1, err)
		}
		defer client.Transport.CloseIdleConnections()
		if slices.Contains(r.Nodes, client.CatalogURL) {
			return fmt.Errorf("node %d has the same URL as another node: %s", i+1, client.CatalogURL)
		}
		nodes, r.Nodes = append(nodes, client), append(r.Nodes, client.CatalogURL)
	}
	options.Parallel = 1 // a restart would disturb other cases
	r.runWith(ctx, suite.SetNodes(nodes), options, suite.Cases())
	r.Restarts = suite.Restarts
	return nil
}

// ClusterCases returns RunCluster's cases in report order.
func ClusterCases() []Case { return rest.Map(describe(new(cluster.Suite).Cases()), newCase) }

// WriteClusterCases lists RunCluster's cases as text.
func WriteClusterCases(w io.Writer) error {
	return render.WriteCases(w, describe(new(cluster.Suite).Cases()), nil)
}
