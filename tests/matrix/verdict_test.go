package matrix

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"
)

// harm is a bit set of the things that went wrong in a cell.
type harm uint

const (
	filesLost        harm = 1 << iota // the client deleted a file that a table uses
	appliedTwice                      // which undoes any concurrent write in between
	falseSuccess                      // the client reported success, but nothing was applied
	uselessSuccess                    // the response has the wrong object or lacks credentials
	falseRefusal                      // the client reported a rejection, but the change was applied
	leak                              // a response disclosed data to an unauthorized principal
	overlap                           // two handlers ran concurrently for one key
	blocked                           // a harmless request failed but succeeds in the control
	slowConflict                      // an ordinary conflict took longer than longestConflict
	defect                            // onceberg panicked or returned an internal error
	failureCommitted                  // the middleware committed a failed or rejected handler's writes
	selfWait                          // a guard read waited over 2s for its own request's connection
	briefSelfWait                     // like selfWait, for any length of time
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

// result is the outcome of a cell or its control.
type result struct {
	report
	harm   harm
	hasKey bool // all attempts reach the server with the same key
	steps  []string
	trace
}

func (r result) isCleanSuccess() bool { return r.isSuccess && r.harm == 0 }

// settleTime is long enough for any attempt still running to finish.
const settleTime = 3 * time.Minute

// run runs a scenario against a fresh catalog with its own prefix, and judges the result.
func (d *deployment) run(s scenario) result {
	w := newWorld(s)
	d.world.Store(w)
	d.cells++
	client := writer{w, d, fmt.Sprint(d.spec.base(), "/p", d.cells)}
	if d.cells == 1 || d.backend.hasTLS { // also opens the connection that the mutation uses
		d.hasKeys = bytes.Contains(client.call("GET", "/v1/config", "").body, []byte("idempotency-key-lifetime"))
	}
	r := result{report: client.run()}
	limit := d.backend.latency.longestConflict()
	w.locked(func() {
		if w.ownWaits != 0 { // already counted as a separate harm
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
	// A 401 or 403 is about the caller. Clients treat it as a definite failure only for commits.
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

// isHarmless reports whether the request can't overwrite a concurrent writer's work.
func (s scenario) isHarmless() bool {
	return !s.event.isOtherWriter || s.op.addsFile || s.op.creates || s.op.name == "add-column" || s.fault == noFault
}
