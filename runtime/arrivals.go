package runtime

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"
)

// This file covers the time before a commit has reserved its key. If a retry is refused in that time,
// its client deletes the commit's files. So either the retry gets no 4xx, or the commit must not run.

// counter counts the requests that are in this process, by an ID.
type counter[ID comparable] struct {
	mu   sync.Mutex
	byID map[ID]int
}

// add changes the count of an ID, and returns the new count.
func (c *counter[ID]) add(id ID, n int) (count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byID == nil {
		c.byID = map[ID]int{}
	}
	count = c.byID[id] + n
	if count == 0 {
		delete(c.byID, id)
	} else {
		c.byID[id] = count
	}
	return count
}

// arrivalKey is the context key for the arrival that a guard has counted.
type arrivalKey struct{ guard *Guard }

// arrival is a commit in this process. at is zero if the commit is not counted.
type arrival struct {
	key string
	at  time.Time
}

func (g *Guard) arrivalOf(ctx context.Context, header http.Header, op *Operation) (_ arrival, isCounted bool) {
	key := strings.ToLower(header.Get(op.KeyHeader))
	if counted, ok := ctx.Value(arrivalKey{g}).(arrival); ok && counted.key == key {
		return counted, true
	}
	return arrival{key: key}, false
}

// arrive counts a commit with a key until leave is called, unless an outer layer counts it.
func (g *Guard) arrive(ctx context.Context, header http.Header, op *Operation) (_ context.Context, leave func()) {
	commit, isCounted := g.arrivalOf(ctx, header, op)
	if !op.StateUnknown || commit.key == "" || isCounted {
		return ctx, func() {}
	}
	g.arrivals.add(commit.key, 1)
	return context.WithValue(ctx, arrivalKey{g}, arrival{commit.key, time.Now()}), func() { g.arrivals.add(commit.key, -1) }
}

// hasDuplicate reports whether another commit with the key of r is in this process.
func (g *Guard) hasDuplicate(r *http.Request, op *Operation) bool {
	commit, isCounted := g.arrivalOf(r.Context(), r.Header, op)
	count := g.arrivals.add(commit.key, 0)
	if isCounted { // the count includes r itself
		count--
	}
	return count > 0
}
