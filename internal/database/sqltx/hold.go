package sqltx

import (
	"sync"
)

// heldResources are the resources that all runs of a transaction share.
type heldResources struct {
	mu       sync.Mutex
	releases map[string]func()
}

// Hold acquires a resource until Run returns, unless this run or an earlier one has acquired that
// name. So a lock in the process covers the commit, and a second run keeps its place.
func (t *Tx) Hold(name string, acquire func() (release func(), err error)) error {
	h := t.held
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.releases[name] != nil {
		return nil
	}
	release, err := acquire()
	if err != nil {
		return err
	}
	if h.releases == nil {
		h.releases = map[string]func(){}
	}
	h.releases[name] = release
	return nil
}

func (h *heldResources) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, release := range h.releases {
		release()
	}
}
