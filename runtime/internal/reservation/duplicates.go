package reservation

import (
	"sync"

	"github.com/onceberg/onceberg/store"
)

// Join returns the identical request with the same key that is running in this process. If there is
// none, isFirst is true and the caller must call Share, because later duplicates will wait for it.
func (k *Key) Join() (running Duplicate, isFirst bool) {
	call, isFirst := k.keys.calls.join(k.id)
	if isFirst {
		k.call = call
	}
	return Duplicate{call}, isFirst
}

// Share passes the outcome to the concurrent duplicates, which replay it. If outcome is nil, the
// next duplicate runs the request. Call it before sending the response, because the client may read
// slowly.
func (k *Key) Share(outcome *store.Outcome) {
	if k.call != nil {
		k.keys.calls.finish(k.id, k.call, outcome)
		k.call = nil
	}
}

// Duplicate is an identical request with the same key that is running in this process.
type Duplicate struct{ call *inFlightCall }

// Done returns a channel that is closed when the request ends.
func (d Duplicate) Done() <-chan struct{} { return d.call.done }

// Outcome returns the attempt's outcome, or nil if it has none. Call it only after Done is closed.
func (d Duplicate) Outcome() *store.Outcome { return d.call.outcome }

// callID identifies identical requests with the same key, which share an inFlightCall.
type callID struct {
	key     string
	binding store.Binding
}

// inFlightCall is a running keyed request that concurrent duplicates can wait for.
type inFlightCall struct {
	done    chan struct{}
	outcome *store.Outcome // set before done is closed; nil if the attempt has no outcome
}

type inFlightCalls struct {
	mu   sync.Mutex
	byID map[callID]*inFlightCall
}

// join returns the running call with this ID or starts a new one. In the latter case first is true,
// and the caller must call finish.
func (c *inFlightCalls) join(id callID) (call *inFlightCall, first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if running, ok := c.byID[id]; ok {
		return running, false
	}
	call = &inFlightCall{done: make(chan struct{})}
	if c.byID == nil {
		c.byID = map[callID]*inFlightCall{}
	}
	c.byID[id] = call
	return call, true
}

// finish ends a call and passes its outcome to the waiting duplicates.
func (c *inFlightCalls) finish(id callID, call *inFlightCall, outcome *store.Outcome) {
	c.mu.Lock()
	delete(c.byID, id)
	c.mu.Unlock()
	call.outcome = outcome
	close(call.done)
}
