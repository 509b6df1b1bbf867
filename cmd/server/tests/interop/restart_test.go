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

// restartableCatalog is our server on SQLite, which a test can kill and restart with the same port
// and data.
type restartableCatalog struct {
	t       *testing.T
	args    []string
	logFile *os.File

	mu         sync.Mutex
	process    *testproc.Process        // nil while the catalog is down
	endsOutage func(*http.Request) bool // nil unless a request can start the catalog
}

// subject returns a subject that starts the catalog with additional settings.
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

// forward passes a request to the catalog, or closes the connection if the catalog is down. A
// request that ends the outage waits for the restart, so the outcome doesn't depend on machine
// speed.
func (c *restartableCatalog) forward(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
	c.mu.Lock()
	endsOutage := c.endsOutage
	c.mu.Unlock()
	if endsOutage != nil && endsOutage(r) {
		c.start()
	}
	// On a reused connection, net/http would add retries of its own.
	w.Header().Set("Connection", "close")
	next.ServeHTTP(w, r)
}

// start starts the catalog if it is down, and returns once it accepts requests.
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

// kill sends SIGKILL to the catalog if it is running.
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

// crash returns a fault that kills the catalog instead of responding. The catalog stays down until
// the test calls start or a request matches endsOutage, which may be nil.
func (c *restartableCatalog) crash(endsOutage func(*http.Request) bool) faultproxy.Fault {
	return func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		c.kill()
		c.mu.Lock()
		c.endsOutage = endsOutage
		c.mu.Unlock()
		faultproxy.DropRequest(w, r, next)
	}
}

// retriesOfEngines is the most retries that any engine makes by default, which is the Java
// library's limit.
const retriesOfEngines = 5

// afterRetriesOfEngines returns a function that reports true once a mutation has been retried more
// often than any engine would on its own.
func afterRetriesOfEngines() func(*http.Request) bool {
	var retries atomic.Int64
	return func(r *http.Request) bool { return changesCatalog(r) && retries.Add(1) > retriesOfEngines }
}

// outage returns a disturbance that kills the catalog. It restarts once the engine has given up or
// the proxy has retried enough times.
func (c *restartableCatalog) outage(hasProxy bool) disturbance {
	if hasProxy {
		return disturbance{fault: c.crash(afterRetriesOfEngines()), end: c.start}
	}
	return disturbance{fault: c.crash(nil), end: c.start}
}
