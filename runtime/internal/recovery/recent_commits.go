package recovery

import (
	"context"
	"hash/maphash"
	"net/http"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
)

// RecentCommits remembers the commits of this node that may be repeated without a key. The table usually
// shows that a commit is repeated, but not after a rename or an expiry of snapshots.
type RecentCommits struct {
	// MaxWait limits Await.
	MaxWait time.Duration

	running      counter[CommitID]
	mu           sync.Mutex
	newer, older map[CommitID]CommitHistory // older is dropped when newer is full
}

const maxRecentCommits = 1 << 15

// CommitID is a hash of the URL and the body of a commit. Zero means no commit.
type CommitID uint64

// CommitHistory says what the attempts of a commit have achieved.
type CommitHistory struct{ MayBeApplied, Succeeded bool }

var commitSeed = maphash.MakeSeed()

// CommitIDOf returns the ID of a commit. target has its host, URL and tenant.
func CommitIDOf(target string, body []byte) CommitID {
	return commitIDOfHash(target, maphash.Bytes(commitSeed, body))
}

func commitIDOfHash(target string, body uint64) CommitID {
	return CommitID(maphash.String(commitSeed, target)^body) | 1
}

// RouteID returns an ID that stands for all commits to a path while they pass the server, because the outer layer reads no body.
func RouteID(r *http.Request) CommitID { return CommitID(maphash.String(commitSeed, r.URL.Path)) &^ 1 }

// Start records that a commit runs. The caller must call Finish with its result.
func (c *RecentCommits) Start(id CommitID) { c.running.add(id, 1) }

// Finish records the result of a commit.
func (c *RecentCommits) Finish(id CommitID, result CommitHistory) {
	defer c.running.add(id, -1) // last, so that others always finds the attempt in one of both places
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

// Await waits while this node runs the same commit, and reports whether it has waited.
// DuckDB would use up its retries within a second.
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
