package cluster

import (
	"cmp"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// SetNodes sets the nodes for a run, sorting them so that their order doesn't affect the result. It
// returns the node to use for requests that may go to any node.
//
// A client can read its configuration from one node and send requests to another, so all nodes must
// honor idempotency keys if any of them advertises support. An operation is tested only if every
// node advertises it.
func (c *Suite) SetNodes(nodes []*rest.Client) *rest.Client {
	c.given = nodes
	c.nodes = slices.SortedFunc(slices.Values(nodes), func(a, b *rest.Client) int { return cmp.Compare(a.CatalogURL, b.CatalogURL) })
	var shortest rest.Config
	endpoints := []string{}
	for _, node := range c.nodes {
		lifetime := node.Config.KeyLifetime()
		if shortest.Lifetime == nil || lifetime > 0 && (shortest.KeyLifetime() <= 0 || lifetime < shortest.KeyLifetime()) {
			shortest = node.Config
		}
		for _, endpoint := range node.Config.Endpoints {
			isKnown := slices.ContainsFunc(generated.Operations, func(op *runtime.Operation) bool { return op.Endpoint() == endpoint })
			if !isKnown && !slices.Contains(endpoints, endpoint) {
				endpoints = append(endpoints, endpoint) // the report lists it as not tested
			}
		}
	}
	for _, op := range generated.Operations {
		if !slices.ContainsFunc(nodes, func(node *rest.Client) bool { return !node.Advertises(op) }) {
			endpoints = append(endpoints, op.Endpoint())
		}
	}
	for _, node := range nodes {
		node.Config.Lifetime, node.Config.Endpoints = shortest.Lifetime, endpoints
	}
	return c.nodes[0]
}
