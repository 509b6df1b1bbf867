package matrix

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// This file covers applications whose middleware runs each request in a transaction.

// transactionBackends returns the backends with the middleware at one position, such as
// tx-before-router-stock-pool1. With a pool of one, a read that needs a second connection stalls.
// With a pool of four, a retry can overlap the first attempt.
func transactionBackends(auth place, s side, at place, hasEchoHandlers bool) (all []backend) {
	for _, variant := range []string{"bare", "stock", "bare-errors", "stock-errors"} {
		for _, size := range []int{1, 4} {
			tx := txMiddleware{at: at, side: s, poolSize: size, usesErrors: strings.HasSuffix(variant, "errors")}
			if hasEchoHandlers || !tx.usesErrors {
				name := fmt.Sprintf("tx-%s-%s-%s-pool%d", s, at, variant, size)
				all = append(all, backend{name: name, auth: auth, isStock: strings.HasPrefix(variant, "stock"), tx: tx})
			}
		}
	}
	return all
}

// entryWith returns a copy of the named entry point with different backends.
func entryWith(name string, backends ...[]backend) *entry {
	e := *find(append([]*entry{httpGroup}, entries...), func(e *entry) bool { return e.name == name })
	e.backends = slices.Concat(backends...)
	return &e
}

// httpGroup wraps each handler in Middleware, as a chi group does.
var httpGroup = &entry{name: "http-group", server: onHTTP(protectGroup), control: onHTTP(plain)}

// transactionEntries omits the case of a transaction that wraps the guard without Protect, because
// no onceberg code would see that transaction end.
var transactionEntries = func() (all []*entry) {
	for _, router := range []string{"echo4", "echo5", "http"} {
		on := func(auth place, s side, at place) []backend {
			return transactionBackends(auth, s, at, router != "http")
		}
		all = append(all,
			entryWith(router, on(onRouter, beforeGuard, onRouter), on(onRouter, behindGuard, onRouter), on(onRouter, behindGuard, onGroup)),
			entryWith(router+"-group", on(onGroup, beforeGuard, onRouter), on(onGroup, beforeGuard, onGroup), on(onGroup, behindGuard, onGroup)),
			entryWith(router+"-first", on(onRouter, behindGuard, onRouter)),
			entryWith(router+"-middleware", on(onRouter, behindGuard, onGroup)))
	}
	aroundGenerated := transactionBackends(onRouter, beforeGuard, onRouter, false)
	return append(all, entryWith("register", aroundGenerated), entryWith("handler", aroundGenerated))
}()

// transactionFaults require a transaction that can roll the change back.
var transactionFaults = slices.Concat(
	[]*fault{
		rejectionAfterWrite(errorReply(400, "BadRequestException")),
		rejectionAfterWrite(conflict),
		failedCommit("commit-fails-before", false, serviceFailure),
		failedCommit("commit-conflicts-before", false, conflict),
		failedCommit("commit-fails-after", true, serviceFailure), // committed, but the acknowledgment is lost
	},
	aroundChange(fault{name: "disconnect", inGateway: exchange.giveUp}, func(_ context.Context, a attempt) reply {
		sleep(shortDelay)
		return a.apply()
	}),
)

// rejectionAfterWrite returns a fault in which the handler writes and then rejects the request,
// relying on the rollback.
func rejectionAfterWrite(rejection reply) *fault {
	return &fault{name: fmt.Sprint(rejection.status, "-after"), inHandler: func(_ context.Context, a attempt) reply {
		a.apply()
		a.runEvent()
		return rejection
	}}
}

func failedCommit(name string, isCommitted bool, failure reply) *fault {
	return &fault{name: name, inCommit: func(w *world, end func(bool)) reply {
		end(isCommitted)
		w.runEvent()
		return failure
	}}
}

// giveUp closes the connection to the server within a second of the handler starting, and returns
// 504.
func (x exchange) giveUp() {
	x.giveUpAfter(func() {
		hasBegun := false
		for n := 0; !hasBegun && n < 60; n++ { // a guard read may precede the handler
			// A full second would tie with a handler that starts after briefWait.
			sleep(time.Second - 7*time.Microsecond)
			x.locked(func() { hasBegun = x.hasFault })
		}
	})
}

// giveUpAfter closes the connection to the server once pause returns, and responds with 504.
func (x exchange) giveUpAfter(pause func()) {
	ctx, disconnect := context.WithCancel(context.Background())
	x.request = x.request.WithContext(ctx)
	go x.forward()
	pause()
	disconnect()
	http.Error(x.writer, "gateway", http.StatusGatewayTimeout)
}

func isCentral(s scenario) bool {
	return (slices.Contains(transactionFaults, s.fault) || oneOf(s.fault.name, "none lost-after 500-after")) && oneOf(s.event.name, "nothing rival-commits")
}

// transactionScenarios excludes lagging reads, because a transaction doesn't read from a replica.
func transactionScenarios(e *entry) []scenario {
	return e.combine(append(slices.Clone(operations), purge), slices.Concat(where(faults, isDistinct), transactionFaults), plainEvents)
}

// plainEvents are the events that begin after the fault.
var plainEvents = where(events, func(e *event) bool { return !slices.Contains(readEvents, e) })

// centralTransactionScenarios are the most sensitive to the transaction, so the default selection
// runs each on several rows.
func centralTransactionScenarios(e *entry) []scenario {
	return where(transactionScenarios(e), isCentral)
}

func otherTransactionScenarios(e *entry) []scenario {
	return where(transactionScenarios(e), func(s scenario) bool { return !isCentral(s) })
}

// describe returns the label under which the report groups a part's failing cells.
func (b backend) describe(part string) string {
	if b.hasTransactions() {
		return fmt.Sprintf("%s %s the guard", part, b.tx.side)
	}
	return part
}

// TestRejectionSurvivesRollback checks that when a handler rejects a request and its writes are
// rolled back, the client gets that rejection, as in the control. TestMatrix would also accept
// "state unknown".
func TestRejectionSurvivesRollback(t *testing.T) {
	for _, test := range []struct {
		op, fault, event string
		want             int
	}{
		{"append", "400-after", "nothing", 400},
		{"drop-table", "400-after", "nothing", 400},
		{"overwrite", "none", "rival-commits", 409},
		{"create-table", "none", "name-reused", 409},
	} {
		t.Run(test.op+"/"+test.fault, func(t *testing.T) {
			var failures []string
			scenarios := where(transactionScenarios(transactionEntries[0]), func(s scenario) bool {
				hasClient := s.engine == engines[0] || s.engine == pyIceberg // with and without a key
				return hasClient && s.op.name == test.op && s.fault.name == test.fault && s.event.name == test.event
			})
			for _, r := range (family{entries: transactionEntries}).rows(defaults) {
				if r.backend.tx.poolSize > 1 || r.backend.isStock {
					continue
				}
				synctest.Test(t, func(t *testing.T) {
					ours, control := r.entry.deploy(t, defaults, r.backend), r.entry.deployControl(t, defaults, r.backend)
					for _, s := range scenarios {
						if got := control.run(s); !got.last.is(test.want) || got.harm != 0 {
							t.Fatalf("control for %v/%v returned %d with harm %v, want %d and no harm", r, s, got.last.status, got.harm, test.want)
						}
						// On a group, a read before a drop or a probe of the caller has to pass
						// through the transaction middleware; see briefWaits.
						allowed := briefSelfWait.when(strings.HasSuffix(r.entry.name, "-group") && test.want != 409)
						if got := ours.run(s); !got.last.is(test.want) || got.harm&^allowed != 0 {
							failures = append(failures, fmt.Sprintf("%v/%v gets %d, harm %v", r, s, got.last.status, got.harm))
						}
					}
				})
			}
			if len(failures) > 0 {
				t.Errorf("want %d and no harm in %d cells:\n%s", test.want, len(failures), strings.Join(failures, "\n"))
			}
		})
	}
}
