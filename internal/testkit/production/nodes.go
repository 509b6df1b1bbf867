//go:build interop

package production

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// node is a catalog server. Its process and URL change on every restart.
type node struct {
	name      string
	addresses Addresses
	starts    int
	process   *testproc.Process
	address   atomic.Pointer[string]
	// upload can hold a metadata file upload, pausing the node in the middle of a change.
	upload trigger
}

func (n *node) url() string { return *n.address.Load() }

// startNodes starts the database and two nodes.
func (d *day) startNodes(engineStorage string) {
	d.database = testdb.NewPostgres(d.t)
	network, dsn := d.database.Proxy(d.t, d.database.Database(d.t))
	network.SetDelay(databaseDelay)
	d.nodes = []*node{{name: "node-a"}, {name: "node-b"}}
	for _, n := range d.nodes {
		n.addresses = Addresses{DSN: dsn, Storage: d.startSlowStorage(&n.upload), EngineStorage: engineStorage}
	}
	if d.Migrate != nil {
		d.Migrate(d.nodes[0].addresses)
	}
	for _, n := range d.nodes {
		d.startNode(n)
	}
}

func (d *day) startNode(n *node) {
	n.starts++
	url, process := d.serve(fmt.Sprint(n.name, "-", n.starts), d.Node(n.addresses))
	n.process = process
	n.address.Store(&url)
}

// isReady probes /readyz, as a load balancer would.
func (n *node) isReady() bool {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	response, err := client.Get(n.url() + "/readyz")
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// startSlowStorage starts a proxy that adds latency to MinIO, and returns its URL.
func (d *day) startSlowStorage(upload *trigger) string {
	return testkit.Intercept(d.t, d.MinIO, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		<-time.After(storageDelay)
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".metadata.json") {
			upload.pass(nil)
		}
		next.ServeHTTP(w, r)
	})
}
