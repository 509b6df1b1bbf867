package matrix

import (
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime/codec"
)

// mountEntries has generated handlers on a group of Echo.
var mountEntries = []*entry{
	{name: "mount4", server: onEcho4(mounted), control: onEcho4(plain), backends: withQuotas(echoBackends)},
	{name: "mount5", server: onEcho5(mounted), control: onEcho5(plain), backends: withQuotas(echoBackends)},
}

// mountTransactionEntries has the same entry points, with a transaction for each request on their group.
var mountTransactionEntries = func() (all []*entry) {
	for _, e := range mountEntries {
		changed := *e
		changed.backends = transactionBackends(onGroup, beforeGuard, onGroup, false)
		all = append(all, &changed)
	}
	return all
}()

func (n *node) mountedRoutes() []codec.Route {
	if n.spec == nil {
		return generated.Routes(n.api(), n.guard)
	}
	return n.generatedRoutes()
}
