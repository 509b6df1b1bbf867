package matrix

import (
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime/codec"
)

// mountEntries mount the generated handlers on an Echo group.
var mountEntries = []*entry{
	{name: "mount4", server: onEcho4(mounted), control: onEcho4(plain), backends: withQuotas(echoBackends)},
	{name: "mount5", server: onEcho5(mounted), control: onEcho5(plain), backends: withQuotas(echoBackends)},
}

// mountTransactionEntries are like mountEntries, with per-request transactions on the group.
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
