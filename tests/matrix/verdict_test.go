package matrix

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"
)

// harm is a set of broken rules.
type harm uint

const (
	filesLost        harm = 1 << iota // the client has deleted a file that a table uses
	appliedTwice                      // which undoes the work of a rival in between
	falseSuccess                      // the client reports a success, but the mutation was not applied
	uselessSuccess                    // the response has another object, or lacks the credentials
	falseRefusal                      // the client reports a refusal, but the mutation was applied
	leak                              // a response has data for a principal without the right
	overlap                           // two handlers have run at once for one key
	blocked                           // a harmless request fails, but succeeds in the control
	slowConflict                      // an ordinary conflict between two writers takes too long; see longestConflict
	defect                            // onceberg has panicked, or has sent a 500 for an internal error
	failureCommitted                  // the application's middleware has committed the writes of a handler that has failed or refused
	selfWait                          // a read of the guard has waited more than 2 seconds for the connection that its own request holds
	briefSelfWait                     // it has waited for that connection at all
)

func (h harm) String() string {
	var names []string
	for i, name := range strings.Fields("files-lost applied-twice false-success useless-success false-refusal leak overlap blocked slow-conflict defect failure-committed self-wait brief-self-wait") {
		if h&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return "[" + strings.Join(names, " ") + "]"
}

func (h harm) when(condition bool) harm {
	if condition {
		return h
	}
	return 0
}

// result is the end of a cell or of its control.
type result struct {
	report
	harm   harm
	hasKey bool // the server gets all attempts with the same key
	steps  []string
	trace
}

func (r result) isCleanSuccess() bool { return r.isSuccess && r.harm == 0 }

// settleTime is longer than any attempt that is still running.
const settleTime = 3 * time.Minute

// run runs a scenario on a new catalog with its own prefix.
func (d *deployment) run(s scenario) result {
	w := newWorld(s)
	d.world.Store(w)
	d.cells++
	client := writer{w, d, fmt.Sprint(d.spec.base(), "/p", d.cells)}
	if d.cells == 1 || d.backend.hasTLS { // it also opens the connection that the mutation uses
		d.hasKeys = bytes.Contains(client.call("GET", "/v1/config", "").body, []byte("idempotency-key-lifetime"))
	}
	r := result{report: client.run()}
	limit := d.backend.latency.longestConflict()
	w.locked(func() {
		if w.ownWaits != 0 { // that wait is a harm of its own
			limit += briefWait
		}
	})
	r.harm = slowConflict.when(s.fault == noFault && s.event.name == "rival-commits" && time.Since(w.started) > limit)
	w.locked(func() { r.harm |= falseSuccess.when(r.isSuccess && len(w.history) == 0) })
	sleep(settleTime)
	if s.event == strangerRetries {
		d.retryAsStranger(w)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.hasEvent && w.ownWaits&selfWait == 0 {
		w.defects = append(w.defects, "the request has not reached the fault")
	}
	r.harm |= w.judge(r.report)
	r.trace = w.trace
	r.hasKey, r.steps = w.firstRequest.Header.Get("Idempotency-Key") != "" && s.engine != duckDB, w.steps
	return r
}

func (w *world) judge(r report) harm {
	usesFile := false
	for _, o := range w.objects {
		usesFile = usesFile || slices.Contains(o.files(o.main), clientFile)
	}
	// A 401 or a 403 is about the caller. Only for a commit do clients conclude that it has failed.
	isRejected := !r.isSuccess && (r.last.is(400, 404, 409, 422) || w.op.addsFile && r.last.is(401, 403))
	return filesLost.when(r.deletedFiles && usesFile) |
		appliedTwice.when(w.changes() > 1 || w.op.isMissing && w.changes() > 0) |
		failureCommitted.when(w.hasCommittedFailure) | w.ownWaits |
		uselessSuccess.when(r.isSuccess && len(w.history) > 0 && !w.isUsable(r.last)) |
		falseRefusal.when(isRejected && w.changes() > 0 && !(r.deletedFiles && usesFile)) |
		leak.when(w.hasLeaked) | overlap.when(w.hasOverlapped) | defect.when(len(w.defects) > 0)
}

func (w *world) isUsable(got response) bool {
	if !got.is(200) || got.err != nil || len(got.body) == 0 || w.op.route.kind == namespaces ||
		w.engine.ignoresBody && w.op.route == routes["updateTable"] && string(got.body) == "{}" {
		return true
	}
	isOwn := slices.ContainsFunc(w.history, func(a application) bool { return bytes.Contains(got.body, []byte(a.uuid)) })
	return isOwn && (!w.op.needsCredentials || bytes.Contains(got.body, []byte(storageSecret)))
}

// isHarmless reports whether the request cannot replace the work of a rival.
func (s scenario) isHarmless() bool {
	return !s.event.isRival || s.op.addsFile || s.op.creates || s.op.name == "add-column" || s.fault == noFault
}
