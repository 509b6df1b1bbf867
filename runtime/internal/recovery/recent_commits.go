package recovery

import (
	"context"
	"hash/maphash"
	"net/http"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
)

// RecentCommits remembers this node's commits that may be retried without a key. The table itself
// usually reveals a retry, but not after a rename or snapshot expiration.
type RecentCommits struct {
	// MaxWait limits Await.
	MaxWait time.Duration

	running      counter[CommitID]
	mu           sync.Mutex
	newer, older map[CommitID]CommitHistory // older is dropped when newer is full
}

const maxRecentCommits = 1 << 15

// CommitID is a hash of a commit's URL and body. Zero means no commit.
type CommitID uint64

// CommitHistory summarizes the results of a commit's attempts.
type CommitHistory struct{ MayBeApplied, Succeeded bool }

var commitSeed = maphash.MakeSeed()

// CommitIDOf returns the ID of a commit. target identifies its host, URL and tenant.
func CommitIDOf(target string, body []byte) CommitID {
	// A rejected request with this body may be a new one, so AfterRefusal must not find this commit.
	if !mayHaveRandomIDs(body) {
		target += " without random IDs"
	}
	return commitIDOfHash(target, maphash.Bytes(commitSeed, body))
}

func commitIDOfHash(target string, body uint64) CommitID {
	return CommitID(maphash.String(commitSeed, target)^body) | 1
}

// RouteID returns an ID shared by all in-flight commits to a path. It is for the outer layer, which
// doesn't read the body.
func RouteID(r *http.Request) CommitID { return CommitID(maphash.String(commitSeed, r.URL.Path)) &^ 1 }

// Start records that a commit is running. The caller must call Finish with its result.
func (c *RecentCommits) Start(id CommitID) { c.running.add(id, 1) }

// Finish records the result of a commit.
func (c *RecentCommits) Finish(id CommitID, result CommitHistory) {
	// Decrement last, so that others always sees the attempt as either running or finished.
	defer c.running.add(id, -1)
	if !result.MayBeApplied {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newer == nil || len(c.newer) == maxRecentCommits {
		c.older = c.newer
		c.newer = map[CommitID]CommitHistory{}
	}
	c.newer[id] = CommitHistory{MayBeApplied: true, Succeeded: result.Succeeded || c.newer[id].Succeeded}
}

// others returns the history of the running and finished attempts of a commit.
func (c *RecentCommits) others(id CommitID) CommitHistory {
	c.mu.Lock()
	defer c.mu.Unlock()
	newer, older := c.newer[id], c.older[id]
	return CommitHistory{
		MayBeApplied: c.isRunning(id) || newer.MayBeApplied || older.MayBeApplied,
		Succeeded:    newer.Succeeded || older.Succeeded,
	}
}

func (c *RecentCommits) isRunning(id CommitID) bool { return c.running.add(id, 0) > 0 }

// Await blocks while this node is running the same commit, and reports whether it had to wait.
// Without the wait, DuckDB would exhaust its retries within a second.
func (c *RecentCommits) Await(ctx context.Context, id CommitID) (hasWaited bool) {
	ctx, cancel := context.WithTimeout(ctx, c.MaxWait)
	defer cancel()
	for c.isRunning(id) {
		if wait.For(ctx, 100*time.Millisecond) != nil {
			break
		}
		hasWaited = true
	}
	return hasWaited
}
