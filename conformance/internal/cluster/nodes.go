package cluster

import (
	"cmp"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// SetNodes sets the nodes of a run, so that their order does not change its result. It returns the node for
// requests that any node may get.
//
// A client can read the configuration of one node and send its requests to another. So all nodes must honor
// keys if one of them advertises keys. An operation is tested if all nodes advertise it.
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
