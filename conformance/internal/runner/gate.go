package runner

import (
	"slices"
	"sync"
)

// gate is a resizable semaphore. It takes no context, because holders release their slots when
// their own context is canceled.
type gate struct {
	mu            sync.Mutex
	size, holders int
	waiting       []chan struct{}
}

// enter waits for a free slot. Urgent callers go to the front of the queue.
func (g *gate) enter(isUrgent bool) {
	admitted := make(chan struct{})
	g.change(func() {
		if isUrgent {
			g.waiting = slices.Insert(g.waiting, 0, admitted)
		} else {
			g.waiting = append(g.waiting, admitted)
		}
	})
	<-admitted
}

func (g *gate) leave() { g.change(func() { g.holders-- }) }

func (g *gate) resize(size int) { g.change(func() { g.size = size }) }

// change calls f with the lock held, and then hands any free slots to waiters.
func (g *gate) change(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
	for len(g.waiting) > 0 && g.holders < g.size {
		close(g.waiting[0])
		g.waiting = g.waiting[1:]
		g.holders++
	}
}
