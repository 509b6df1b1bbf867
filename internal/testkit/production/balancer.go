//go:build interop

package production

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// balancer is the load balancer for one engine's requests. Like deploy/haproxy.cfg, it fails over
// to the other node only if it can't connect, and returns 502 if a connection breaks.
type balancer struct {
	nodes []*node
	// beforeCommit can hold a commit that adds a snapshot before it reaches a node.
	beforeCommit trigger
	// afterCommit can hold the successful response to such a commit, which is then replaced by a
	// 502.
	afterCommit trigger
	// failures counts 5xx responses.
	failures atomic.Int64
	token    interop.LatestToken
	// log records one line per request, including the body.
	log testproc.Log
}

// handle is a faultproxy.Fault.
func (b *balancer) handle(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
	b.token.Observe(r)
	body := strings.ReplaceAll(string(faultproxy.ReadBody(r)), "\n", " ")
	addsSnapshot := strings.Contains(body, `"add-snapshot"`)
	if addsSnapshot {
		b.beforeCommit.pass(nil)
	}

	n, response := b.forward(r, next)
	// Accept any 2xx, because DuckDB commits with commitTransaction, which returns 204.
	if addsSnapshot && response.Status < http.StatusMultipleChoices {
		if b.afterCommit.pass(n) {
			response = faultproxy.Response{Status: http.StatusBadGateway}
		}
	}
	if response.Status >= http.StatusInternalServerError {
		b.failures.Add(1)
	}
	fmt.Fprintln(&b.log, time.Now().Format("15:04:05.000"), n.name, response.Status, r.Method, r.URL.RequestURI(), body)
	response.Send(w)
}

// forward sends a request to a random node. Round-robin could send every load to one node and every
// commit to the other.
func (b *balancer) forward(r *http.Request, next faultproxy.Upstream) (n *node, response faultproxy.Response) {
	// On a reused connection, net/http would retry the request itself, hiding the fault from the
	// proxy.
	next.Transport = &http.Transport{DisableCompression: true, DisableKeepAlives: true}
	var err error
	for _, i := range rand.Perm(len(b.nodes)) {
		n = b.nodes[i]
		next.URL = n.url()
		response, err = next.Fetch(r)
		if !errors.Is(err, syscall.ECONNREFUSED) {
			break
		}
	}
	if err != nil {
		return n, faultproxy.Response{Status: http.StatusBadGateway}
	}
	return n, response
}
