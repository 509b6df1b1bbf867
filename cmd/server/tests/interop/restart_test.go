//go:build interop

package interop_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/specwatch"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// restartableCatalog is our server on SQLite. A test can kill it, and start it again with the same port and data.
type restartableCatalog struct {
	t       *testing.T
	args    []string
	logFile *os.File

	mu         sync.Mutex
	process    *testproc.Process        // nil while the catalog is down
	endsOutage func(*http.Request) bool // nil unless a request can start the catalog
}

// subject returns a subject that starts the catalog with further settings.
func (c *restartableCatalog) subject(name string, settings ...string) interop.Subject {
	return interop.Subject{Name: name, Start: func(t *testing.T, r interop.Run) interop.Server {
		logFile, err := os.Create(filepath.Join(r.Dir, "server.log"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { logFile.Close() })

		address := "127.0.0.1:" + testkit.FreePort(t)
		r.Settings = append([]string{"--listen", address}, settings...)
		c.t = t
		c.logFile = logFile
		c.args = prepareOnceberg(t, r, "sqlite:"+filepath.Join(t.TempDir(), "catalog.db"))
		c.start()
		t.Cleanup(c.kill)
		return interop.Server{URL: testkit.Intercept(t, specwatch.Proxy(t, "http://"+address), c.forward)}
	}}
}

// forward passes a request to the catalog, or closes the connection if the catalog is down. A request that ends
// the outage waits for the start, so that the outcome does not depend on the speed of the machine.
func (c *restartableCatalog) forward(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
	c.mu.Lock()
	endsOutage := c.endsOutage
	c.mu.Unlock()
	if endsOutage != nil && endsOutage(r) {
		c.start()
	}
	w.Header().Set("Connection", "close") // on a reused connection, net/http would add retries of its own
	next.ServeHTTP(w, r)
}

// start returns when the catalog accepts requests. It has no effect on a running catalog.
func (c *restartableCatalog) start() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.process != nil {
		return
	}
	cmd := interop.ServerCommand(c.t, buildServer(c.t), c.args...)
	cmd.Stderr = c.logFile
	process, err := testproc.Start(cmd)
	if err != nil {
		c.t.Error(err)
		return
	}
	if _, err := process.WaitForURL(c.t.Context()); err != nil {
		c.t.Error(errors.Join(err, process.Kill()))
		return
	}
	c.process = process
	c.endsOutage = nil
}

// kill ends the catalog with SIGKILL. It has no effect on a catalog that is down.
func (c *restartableCatalog) kill() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.process == nil {
		return
	}
	if err := c.process.Kill(); err != nil {
		c.t.Error(err)
	}
	c.process = nil
}

// crash returns a fault that kills the catalog instead of sending a response. The catalog is down until a request
// matches endsOutage, which may be nil, or until the test calls start.
func (c *restartableCatalog) crash(endsOutage func(*http.Request) bool) faultproxy.Fault {
	return func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		c.kill()
		c.mu.Lock()
		c.endsOutage = endsOutage
		c.mu.Unlock()
		faultproxy.DropRequest(w, r, next)
	}
}

// retriesOfEngines is the highest number of retries that an engine makes by default. It is that of Iceberg's Java library.
const retriesOfEngines = 5

// afterRetriesOfEngines returns a function that becomes true when a change has more retries than any engine makes by itself.
func afterRetriesOfEngines() func(*http.Request) bool {
	var retries atomic.Int64
	return func(r *http.Request) bool { return changesCatalog(r) && retries.Add(1) > retriesOfEngines }
}

// outage returns a disturbance in which the catalog dies. It starts again when the engine has given up,
// or when the proxy has retried often enough.
func (c *restartableCatalog) outage(hasProxy bool) disturbance {
	if hasProxy {
		return disturbance{fault: c.crash(afterRetriesOfEngines()), end: c.start}
	}
	return disturbance{fault: c.crash(nil), end: c.start}
}
