package runtime

import (
	"sync"

	"github.com/onceberg/onceberg/store"
)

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
