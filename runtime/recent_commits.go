package runtime

import (
	"context"
	"hash/maphash"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/binding"
)

// recentCommits remembers the commits of this node that may be repeated without a key. The table usually
// shows that a commit is repeated, but not after a rename or an expiry of snapshots.
type recentCommits struct {
	running      counter[commitID]
	mu           sync.Mutex
	newer, older map[commitID]commitHistory // older is dropped when newer is full
}

const maxRecentCommits = 1 << 15

// commitID is a hash of the URL and the body of a commit. Zero means no commit.
type commitID uint64

type commitHistory struct{ mayBeApplied, succeeded bool }

var commitSeed = maphash.MakeSeed()

func (x *exchange) commitID(body []byte) commitID {
	return x.commitIDOfHash(maphash.Bytes(commitSeed, body))
}

// commitIDOfHash uses the request as it has entered the server, so that all layers get the same ID.
func (x *exchange) commitIDOfHash(body uint64) commitID {
	r := x.entryRequest()
	return commitID(maphash.String(commitSeed, r.Host+binding.FullPath(r)+"?"+r.URL.RawQuery+binding.Tenant(r, x.g.cfg.TenantHeaders))^body) | 1
}

// start records that a commit runs. The caller must call finish with its result.
func (c *recentCommits) start(id commitID) { c.running.add(id, 1) }

// finish records the result of a commit.
func (c *recentCommits) finish(id commitID, result commitHistory) {
	defer c.running.add(id, -1) // last, so that others always finds the attempt in one of both places
	if !result.mayBeApplied {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newer == nil || len(c.newer) == maxRecentCommits {
		c.older = c.newer
		c.newer = map[commitID]commitHistory{}
	}
	c.newer[id] = commitHistory{mayBeApplied: true, succeeded: result.succeeded || c.newer[id].succeeded}
}

// others returns the history of the running and finished attempts of a commit.
func (c *recentCommits) others(id commitID) commitHistory {
	c.mu.Lock()
	defer c.mu.Unlock()
	newer, older := c.newer[id], c.older[id]
	return commitHistory{
		mayBeApplied: c.isRunning(id) || newer.mayBeApplied || older.mayBeApplied,
		succeeded:    newer.succeeded || older.succeeded,
	}
}

func (c *recentCommits) isRunning(id commitID) bool { return c.running.add(id, 0) > 0 }

// awaitOtherAttempts waits while this node runs the same commit, and reports whether it has waited.
// DuckDB would use up its retries within a second.
func (g *Guard) awaitOtherAttempts(ctx context.Context, id commitID) (hasWaited bool) {
	ctx, cancel := context.WithTimeout(ctx, g.cfg.ExecutionTimeout)
	defer cancel()
	for g.commits.isRunning(id) {
		if wait.For(ctx, 100*time.Millisecond) != nil {
			break
		}
		hasWaited = true
	}
	return hasWaited
}
