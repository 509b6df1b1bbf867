package reservation

import (
	"sync"

	"github.com/onceberg/onceberg/store"
)

// Join returns the equal request with the same key that runs in this process. If there is none, isFirst is true.
// Later duplicates then wait for this request, so it must call Share.
func (k *Key) Join() (running Duplicate, isFirst bool) {
	call, isFirst := k.keys.calls.join(k.id)
	if isFirst {
		k.call = call
	}
	return Duplicate{call}, isFirst
}

// Share passes the outcome to the concurrent duplicates, which replay it. If outcome is nil,
// the next duplicate runs the request. Call it before sending the response, because the client
// may read slowly.
func (k *Key) Share(outcome *store.Outcome) {
	if k.call != nil {
		k.keys.calls.finish(k.id, k.call, outcome)
		k.call = nil
	}
}

// Duplicate is an equal request with the same key that runs in this process.
type Duplicate struct{ call *inFlightCall }

// Done is closed when the request has ended.
func (d Duplicate) Done() <-chan struct{} { return d.call.done }

// Outcome returns the outcome after Done, or nil if the attempt has none.
func (d Duplicate) Outcome() *store.Outcome { return d.call.outcome }

// callID identifies requests that are equal and have the same key. They share an inFlightCall.
type callID struct {
	key     string
	binding store.Binding
}

// inFlightCall is a request with a key, and its concurrent duplicates in this process.
type inFlightCall struct {
	done    chan struct{}
	outcome *store.Outcome // set before done is closed; nil if the attempt has no outcome
}

type inFlightCalls struct {
	mu   sync.Mutex
	byID map[callID]*inFlightCall
}

// join returns the running call with this ID, or a new call. If first is true, the call is new, and
// the caller must call finish.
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
