package matrix

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// This file defines events in which reads already lag or fail before the first attempt. That
// matters because the guard and the proxy read the object before some requests, to compare it with
// a later read.

const (
	// lagTime is how long reads stay stale after the fault. It outlasts all but Java's last retry.
	lagTime = 20 * time.Second
	// outageTime is how long reads fail after the fault. It outlasts the guard's quick read
	// retries.
	outageTime = 700 * time.Millisecond
)

var readEvents = []*event{
	lagging("reads-lag", nil, nil),
	lagging("reads-lag-rival-commits", commitConcurrently, func(op *operation) bool { return !op.creates && !freesName(op) }),
	lagging("reads-lag-name-reused", reuseName, freesName),
	lagging("reads-lag-renamed", moveAway, func(op *operation) bool { return op.creates }),
	{
		name: "reads-lag-far", only: func(op *operation) bool { return op.addsFile && !op.creates || isDrop(op) }, onlyFault: isDistinct,
		prepare: func(w *world) { startLag(w); forgetLastChange(w.replica) }, happen: endLagLater,
	},
	{name: "first-read-fails", only: freesName, onlyFault: isDistinct, prepare: func(w *world) { w.failingReads = 1 }, happen: func(w *world) { w.failingReads = 0 }},
	{name: "outage", only: isCompared, onlyFault: isDistinct, prepare: startOutage, happen: endOutageLater},
	{name: "outage-begins", only: isDrop, onlyFault: isDistinct, happen: endOutageLater},
	{name: "never-loads", only: isDrop, onlyFault: isDistinct, prepare: func(w *world) { w.isDamaged = true }, happen: func(*world) {}},
	{name: "outage-name-reused", isOtherWriter: true, only: isDrop, onlyFault: isDistinct, prepare: startOutage, happen: func(w *world) {
		endOutageLater(w)
		reuseName(w)
	}},
}

func isDrop(op *operation) bool { return op.route.method == "DELETE" }

// freesName reports whether an operation drops, renames or unregisters its object.
func freesName(op *operation) bool {
	return isDrop(op) || strings.HasSuffix(op.route.path, "/rename") || strings.HasSuffix(op.route.path, "/unregister")
}

// readsLag reports whether reads return the state from before the first attempt.
func (s scenario) readsLag() bool { return strings.HasPrefix(s.event.name, "reads-lag") }

// isCompared reports whether the guard or the proxy may read the operation's object before the
// first attempt.
func isCompared(op *operation) bool { return !op.addsFile && !op.creates }

// isDistinct is false for faults that differ from a 500 only in status. Skipping them saves time.
func isDistinct(f *fault) bool {
	for _, status := range []string{"502", "503", "504"} {
		if strings.HasSuffix(f.name, status+"-before") || strings.HasSuffix(f.name, status+"-after") {
			return false
		}
	}
	return true
}

// lagging returns an event in which all reads return the state from before the first attempt.
// rival, the concurrent change, may be nil.
func lagging(name string, otherWriter func(*world), only func(*operation) bool) *event {
	return &event{name: name, isOtherWriter: otherWriter != nil, only: only, onlyFault: isDistinct, prepare: startLag, happen: func(w *world) {
		if endLagLater(w); otherWriter != nil {
			otherWriter(w)
		}
	}}
}

// replica is a stale copy of the catalog that serves all reads until a given time.
type replica struct {
	catalog
	until time.Time
}

func startLag(w *world)    { w.replica = &replica{w.clone(), time.Now().Add(time.Hour)} }
func endLagLater(w *world) { w.replica.until = time.Now().Add(lagTime) }

// forgetLastChange rewinds a replica to before the state that the client loaded, so that it lacks
// either the parent of the client's snapshot or the whole object.
func forgetLastChange(r *replica) {
	if o := r.objects[subject]; len(o.snapshots) > 0 {
		o.snapshots, o.main, o.sequence, o.times = nil, 0, 0, o.times[:1]
	} else {
		delete(r.objects, subject)
	}
}

func startOutage(w *world)    { w.readsFailUntil = time.Now().Add(time.Hour) }
func endOutageLater(w *world) { w.readsFailUntil = time.Now().Add(outageTime) }

// catalogFor returns the catalog that serves a request. The caller must hold w.mu.
func (w *world) catalogFor(in call) *catalog {
	if in.route.method == "GET" && w.replica != nil && time.Now().Before(w.replica.until) {
		return &w.replica.catalog
	}
	return &w.catalog
}

// TestRecoveryDespiteReads lists cells that must succeed, regardless of which ones TestMatrix
// selects.
func TestRecoveryDespiteReads(t *testing.T) {
	for _, name := range []string{
		"echo4/defaults/router-stock/append/java1.12/500-after/reads-lag-far",
		"echo4/defaults/router-stock/drop-table/java1.12/crash-before/reads-lag-far",
		"http/defaults/router-bare/drop-table/java1.11/500-before/outage-begins",
		"http/defaults/router-bare/append/duckdb/lost-after/reads-lag",
		"proxy/defaults/memory/drop-table/duckdb/500-before/first-read-fails",
		"proxy/defaults/memory/drop-table/duckdb/500-before/outage-begins",
		"proxy/defaults/memory/drop-namespace/duckdb/500-before/reads-lag-far",
		"proxy/defaults/memory/append/pyiceberg/gateway-503-retry-after/reads-lag",
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := runCell(t, name); !got.isCleanSuccess() {
				t.Errorf("%s: success = %t, harm = %v; want success without harm", name, got.isSuccess, got.harm)
			}
		})
	}
}
