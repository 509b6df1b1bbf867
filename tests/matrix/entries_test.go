package matrix

import (
	"net/http"
	"net/url"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/proxy"
)

// place is where a server checks tokens and permissions.
type place string

const (
	beforeRouter place = "pre"    // Echo's Pre
	onRouter     place = "router" // Echo's Use, or around a ServeMux
	onGroup      place = "group"
	inHandler    place = "handler"
)

// backend describes everything in a deployment other than onceberg.
type backend struct {
	name       string
	auth       place
	isStock    bool // has the usual timeout and recovery middleware
	compresses bool
	hasTLS     bool
	hasHTTP2   bool
	quota      quota // enforced along with authentication
	tx         txMiddleware
	rollout    rollout
	latency    latency
}

func serverBackends(places ...place) (all []backend) {
	for _, at := range places {
		all = append(all,
			backend{name: string(at) + "-stock", auth: at, isStock: true},
			backend{name: string(at) + "-bare", auth: at},
			backend{name: string(at) + "-gzip", auth: at, isStock: true, compresses: true})
	}
	return all
}

// withQuotas adds backends that enforce a quota. Only a guard that runs after authentication can
// avoid consuming it.
func withQuotas(others []backend) []backend {
	return append(slices.Clone(others),
		backend{name: "router-limited", auth: onRouter, isStock: true, quota: rateLimit},
		backend{name: "router-once", auth: onRouter, quota: oneTimeTokens})
}

var (
	httpBackends = serverBackends(onRouter, onGroup, inHandler)
	echoBackends = serverBackends(onRouter, beforeRouter, onGroup, inHandler)
	networks     = []backend{
		{name: "memory", auth: onRouter, isStock: true},
		{name: "tls-http1", auth: onRouter, isStock: true, hasTLS: true, compresses: true},
		{name: "tls-http2", auth: onRouter, isStock: true, hasTLS: true, hasHTTP2: true},
	}
)

// entry is an entry point: one way of using onceberg.
type entry struct {
	name            string
	server, control builder
	backends        []backend
	// isInside means that the router's middleware runs before any onceberg code.
	isInside bool
	// isAddedFirst means that the application calls Protect before adding its own middleware.
	isAddedFirst bool
	hasNoGuard   bool
	needsHooks   bool
	// The client or the proxy sits between the engine and the network. The control connects
	// directly.
	client  *client.Options
	isProxy bool
	spec    *ownSpec // nil for Iceberg's spec
}

var entries = []*entry{
	{name: "echo4", server: onEcho4(protect), control: onEcho4(plain), backends: withQuotas(echoBackends)},
	{name: "echo4-first", server: onEcho4(protectFirst), control: onEcho4(plain), backends: echoBackends, isAddedFirst: true},
	{name: "echo5", server: onEcho5(protect), control: onEcho5(plain), backends: withQuotas(echoBackends)},
	{name: "echo5-first", server: onEcho5(protectFirst), control: onEcho5(plain), backends: echoBackends, isAddedFirst: true},
	{name: "http", server: onHTTP(protect), control: onHTTP(plain), backends: withQuotas(httpBackends)},
	{name: "http-first", server: onHTTP(protectFirst), control: onHTTP(plain), backends: httpBackends, isAddedFirst: true},
	{name: "echo4-group", server: onEcho4(protectGroup), control: onEcho4(plain), backends: serverBackends(onGroup)},
	{name: "echo5-group", server: onEcho5(protectGroup), control: onEcho5(plain), backends: serverBackends(onGroup)},
	{name: "register", server: onEcho4(generatedHandlers), control: onEcho4(plain), backends: withQuotas(serverBackends(onRouter, beforeRouter, inHandler))},
	{name: "handler", server: onHTTP(protectedHandlers), control: onHTTP(plain), backends: withQuotas(serverBackends(onRouter, inHandler))},
	{name: "handler-alone", server: onHTTP(generatedHandlers), control: onHTTP(plain), backends: serverBackends(inHandler, onRouter), isInside: true},
	{name: "echo4-middleware", server: onEcho4(middleware), control: onEcho4(plain), backends: httpBackends, isInside: true},
	{name: "echo5-middleware", server: onEcho5(middleware), control: onEcho5(plain), backends: httpBackends, isInside: true},
	{name: "http-middleware", server: onHTTP(middleware), control: onHTTP(plain), backends: httpBackends, isInside: true},
	{name: "client", server: onEcho4(plain), control: onEcho4(plain), backends: networks, hasNoGuard: true, client: &client.Options{ResolveCommits: true}},
	{name: "client-keys", server: onEcho4(protect), control: onEcho4(protect), backends: networks, client: &client.Options{ResolveCommits: true}},
	{name: "client-defaults", server: onEcho4(protect), control: onEcho4(protect), backends: networks, client: &client.Options{}},
	{name: "proxy", server: onEcho4(plain), control: onEcho4(plain), backends: networks, hasNoGuard: true, isProxy: true},
	{name: "proxy-keys", server: onEcho4(protect), control: onEcho4(protect), backends: networks, isProxy: true},
}

func (e *entry) isClientSide() bool { return e.client != nil || e.isProxy }

// deployment is a server plus the transport through which an engine reaches it.
type deployment struct {
	*server
	url       string
	transport http.RoundTripper
	cells     int
	hasKeys   bool
	// forcesKeys makes a client send its keys even if the server doesn't advertise them.
	forcesKeys bool
}

func (e *entry) deploy(t *testing.T, s *setup, b backend) *deployment {
	d := &deployment{server: newServer(t, s, b, e.server), url: "https://" + catalogHost}
	d.spec, d.buildOld = e.spec, e.control
	d.transport = inProcess{d.server, d.server}
	if b.hasTLS {
		base := http.DefaultTransport.(*http.Transport).Clone()
		if e.isProxy {
			base = proxy.NewBase()
		}
		serveTLS(t, d.server, b.hasHTTP2, base)
		d.transport = base
	}
	switch {
	case e.isProxy:
		d.transport = inProcess{must(proxy.New(must(url.Parse(d.url)), d.withSteadyPauses(client.Options{Base: d.transport}), noLog)), d.server}
		d.url = "http://localhost"
	case e.client != nil:
		options := d.withSteadyPauses(*e.client)
		options.Operations, options.Base = e.spec.operationsOr(generated.Operations), d.transport
		d.transport = must(client.NewTransport(options))
	}
	return d
}

// deployControl deploys the cell's control. It skips TLS, because an engine opens a new connection
// after every fault.
func (e *entry) deployControl(t *testing.T, s *setup, b backend) *deployment {
	b.hasTLS, b.rollout = false, rollout{}
	return (&entry{server: e.control, spec: e.spec}).deploy(t, s, b)
}
