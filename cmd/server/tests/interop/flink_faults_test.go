//go:build interop

package interop_test

import (
	"bytes"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/wait"
)

// flinkRun is the environment of one job. Each method arms a fault and returns a function that
// reports whether it was injected.
type flinkRun struct {
	path     lossyPath
	catalog  *restartableCatalog
	hasProxy bool
}

// commitsSecondBatch reports whether r adds the second ten rows to a table that has the first ten.
func commitsSecondBatch(r *http.Request) bool {
	body := faultproxy.ReadBody(r)
	return bytes.Contains(body, []byte(`"added-records":"10"`)) && bytes.Contains(body, []byte(`"total-records":"20"`))
}

func (f flinkRun) loseResponse() func() bool {
	return f.path.loseNextResponse(commitsSecondBatch, faultproxy.DropRequest).Load
}

// crashCatalog kills the catalog after the commit. It restarts once Flink has given up or the proxy
// has retried enough times.
func (f flinkRun) crashCatalog() func() bool {
	endsOutage := opensCatalog
	if f.hasProxy {
		endsOutage = afterRetriesOfEngines()
	}
	return f.path.loseNextResponse(commitsSecondBatch, f.catalog.crash(endsOutage)).Load
}

// opensCatalog reports whether r is a new client's first request. A job creates a new client when
// it restarts.
func opensCatalog(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/v1/config") }

// delayCommit delays the commit beyond both shortTimeout and the time after which the proxy looks
// for the commit in the table.
func (f flinkRun) delayCommit() func() bool {
	var isDelayed atomic.Bool
	f.path.network.SetFaultFor(commitsSecondBatch, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		err := wait.For(r.Context(), shortTimeout+time.Second)
		isDelayed.Store(err == nil)
		next.ServeHTTP(w, r)
	})
	return isDelayed.Load
}

// holdCommit holds the commit until Flink gives up and the restarted job sends a new commit with
// the same rows. The catalog then receives both in order, as if they had been waiting for a
// database lock.
func (f flinkRun) holdCommit() func() bool {
	var held heldCommit
	f.path.network.SetFaultFor(commitsSecondBatch, held.handle)
	return held.isApplied.Load
}

// heldCommit is a commit that reaches the catalog only just before the next different commit.
type heldCommit struct {
	hold      sync.Once
	request   *http.Request
	body      []byte
	release   sync.Once
	isApplied atomic.Bool
}

func (h *heldCommit) handle(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
	body := faultproxy.ReadBody(r)
	h.hold.Do(func() {
		h.request = next.Detach(r)
		h.body = body
	})
	if bytes.Equal(body, h.body) {
		faultproxy.StaySilent(w, r, next)
		return
	}
	h.release.Do(func() {
		response, err := next.Fetch(h.request)
		h.isApplied.Store(err == nil && response.Status == http.StatusOK)
	})
	next.ServeHTTP(w, r)
}
