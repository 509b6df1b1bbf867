package matrix

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

// Authorization header values.
const (
	firstToken    = "Bearer first"
	renewedToken  = "Bearer renewed"
	strangerToken = "Bearer stranger" // valid, but has no permissions
)

// world is the state of one cell.
type world struct {
	scenario
	started time.Time

	mu sync.Mutex
	catalog
	hasFault, hasEvent   bool // whether each has happened yet
	isExpired, isRevoked bool
	isObjectRevoked      bool // the client may still list the namespaces
	failingReads         int
	readsFailUntil       time.Time
	silentReads          int
	replica              *replica // nil unless the reads lag
	isDamaged            bool     // loading the subject fails
	hasLeaked            bool
	running              map[string]int // running handlers by key
	hasOverlapped        bool
	hasCommittedFailure  bool // see failureCommitted
	ownWaits             harm // selfWait and briefSelfWait
	forwardedMutations   int
	hasFailedOnPurpose   bool // see check500
	firstRequest         *http.Request
	steps                []string
	trace
	// retryAfter is the Retry-After header of the gateway's last response to the mutation; see
	// steadyClock.
	retryAfter string

	// writeLock is held from a transaction's first write until it ends.
	writeLock            chan struct{}
	isOtherWriterWaiting bool
}

// objectAge is how long before the operation the subject was last changed.
const objectAge = 10 * time.Minute

func newWorld(s scenario) *world {
	w := &world{scenario: s, objects: map[string]*object{}, running: map[string]int{}, writeLock: make(chan struct{}, 1)}
	if k := s.op.route.kind; s.op.hasSubject() {
		w.objects[subject], w.objects[secondTable] = w.newObject(k), w.newObject(k)
		if k == tables && !s.op.isEmpty {
			w.objects[subject].appendFile()
		}
		if s.op.hasHistory {
			w.objects[subject].appendFile()
		}
	}
	sleep(objectAge)
	w.started = time.Now()
	return w
}

// sleep waits on the fake clock.
func sleep(d time.Duration) { <-time.After(d) }

// yieldToTimers lets everything else that is due at this instant run first. Call it after a context
// ends, or the scheduler decides whether the handler or http.TimeoutHandler responds.
func yieldToTimers() { sleep(time.Microsecond) }

func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *world) logf(format string, args ...any) {
	if *showSteps {
		w.locked(func() {
			w.steps = append(w.steps, fmt.Sprintf("%8.3fs ", time.Since(w.started).Seconds())+fmt.Sprintf(format, args...))
		})
	}
}

// takeFault returns true only on the first call.
func (w *world) takeFault() (isFirst bool) {
	w.locked(func() { isFirst, w.hasFault = !w.hasFault, true })
	return isFirst
}

// runEvent triggers the cell's event. Every fault calls it exactly once.
func (w *world) runEvent() {
	sleep(10 * time.Millisecond)
	w.logf("fault %s, event %s", w.fault.name, w.event.name)
	w.locked(func() {
		w.hasEvent = true
		if w.isOtherWriterWaiting = w.event.isOtherWriter && len(w.writeLock) > 0; !w.isOtherWriterWaiting {
			w.event.happen(w)
		}
	})
	sleep(10 * time.Millisecond)
}

// changes returns the number of times that the client's request changed the catalog.
func (w *world) changes() (n int) {
	for _, a := range w.history {
		if a.hasEffect {
			n++
		}
	}
	return n
}

// checkToken returns the rejection for a token, or the zero reply if it is accepted.
func (w *world) checkToken(token string) reply {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case token == "" || token == firstToken && w.isExpired:
		return errorReply(401, "NotAuthorizedException")
	case token == strangerToken || w.isRevoked:
		return errorReply(403, "ForbiddenException")
	}
	return reply{}
}

func (w *world) isAuthorized(principal string) (ok bool) {
	w.locked(func() { ok = principal == clientPrincipal && !w.isRevoked && !w.isObjectRevoked })
	return ok
}

func (w *world) canAccessObject() (ok bool) {
	w.locked(func() { ok = !w.isObjectRevoked })
	return ok
}

// authenticate is the server's token check.
func (w *world) authenticate(n *node, method, token string) reply {
	w.traceGuard("token", method)
	if method != "GET" {
		w.locked(func() { w.logins++ })
	}
	rejection := w.checkToken(token)
	if rejection.status == 403 && n.setup.authorizes { // permissions are checked later
		rejection = reply{}
	}
	if w.fault.inAuthentication != nil && method != "GET" && w.takeFault() {
		w.fault.inAuthentication(w)
	}
	return rejection
}

// handle is the application's handler for every operation.
func (w *world) handle(ctx context.Context, n *node, in call, key string) (result reply) {
	defer func() { result = w.op.withErrorType(result) }()
	defer func() { w.logf("    handler: %s %s: %d %s", in.route.method, in.name, result.status, result.errorType) }()
	if n.hasCrashed.Load() {
		return errorReply(500, "InternalServerError")
	}
	if n.setup.authorizes && n.adoption == plain && !w.isAuthorized(principalOf(in.token)) {
		return errorReply(403, "ForbiddenException")
	}
	if n.backend.auth == inHandler {
		if failure, completed := n.backend.latency.roundTrip(ctx, n.backend.latency.authentication); !completed {
			return failure
		}
		if rejection := w.authenticate(n, in.route.method, in.token); rejection.status != 0 {
			return rejection
		}
	}
	if in.route != listNamespaces && !w.canAccessObject() {
		return errorReply(403, "ForbiddenException")
	}
	if in.route.method == "GET" {
		w.count(reads)
		if runtime.IsGuardRequest(ctx) {
			w.count(subrequests)
		}
		if failure, completed := n.backend.latency.roundTrip(ctx, n.backend.latency.forRead(in)); !completed {
			return failure
		}
		if n.backend.hasTransactions() {
			return n.query(ctx, w, in)
		}
		return w.serve(in)
	}
	if n.setup.isTransactional && n.adoption == plain {
		var tx *transaction
		ctx, tx = begin(ctx)
		defer func() { tx.end(result.status/100 == 2) }()
	}
	if tx := requestTransactionOf(ctx); tx != nil {
		tx.hasFailed.Store(true) // stays set if the handler panics
	}
	result = w.mutate(ctx, n, in, key)
	if tx := requestTransactionOf(ctx); tx != nil {
		tx.hasFailed.Store(result.status >= 400)
	}
	if n.setup.hasHooks {
		summarize(ctx, result)
	}
	return result
}

// mutate applies a mutation, injecting the cell's handler fault on the first attempt.
func (w *world) mutate(ctx context.Context, n *node, in call, key string) reply {
	apply := func() reply { return w.serve(in) }
	if n.setup.isTransactional {
		apply = func() reply { return w.serveInTransaction(ctx, in) }
	} else if n.backend.hasTransactions() {
		apply = func() reply { return n.query(ctx, w, in) }
	}
	w.locked(func() {
		w.counts[handlerRuns]++
		w.running[key]++
		w.hasOverlapped = w.hasOverlapped || key != "" && w.running[key] > 1
	})
	defer w.locked(func() { w.running[key]-- })
	if w.fault.inHandler != nil && w.takeFault() {
		return w.fault.inHandler(ctx, attempt{w, n, apply})
	}
	return apply()
}

func (w *world) serve(in call) reply { return w.serveFrom(nil, in) }

// serveFrom serves a call from a transaction's draft, or from the committed catalog if draft is
// nil.
func (w *world) serveFrom(draft *catalog, in call) reply {
	w.mu.Lock()
	defer w.mu.Unlock()
	if in.route.method == "GET" && w.takeReadFailure() {
		return errorReply(503, "ServiceUnavailableException")
	}
	return in.route.serve(cmp.Or(draft, w.catalogFor(in)), in)
}

// takeReadFailure reports whether the next read fails. The caller must hold w.mu.
func (w *world) takeReadFailure() bool {
	w.failingReads--
	return w.failingReads >= 0 || time.Now().Before(w.readsFailUntil) || w.isDamaged && w.objects[subject] != nil
}
