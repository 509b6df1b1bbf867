package sqltx

import (
	"sync"
)

// heldResources tracks the resources acquired with Hold, which all runs of a transaction share.
type heldResources struct {
	mu       sync.Mutex
	releases map[string]func()
}

// Hold acquires the named resource and holds it until Run returns. It does nothing if this run or
// an earlier one already acquired that name. An in-process lock taken this way covers the commit,
// and a rerun doesn't have to queue for it again.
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
