package recovery

import (
	"context"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/store"
)

// RecentCommits remembers this node's commits that may be retried without a key. The table itself
// usually reveals a retry, but not after a rename or snapshot expiration. Other nodes learn of
// these commits from Marks; the memory also works without a store, or while it is down.
type RecentCommits struct {
	// MaxWait limits the wait for a running attempt.
	MaxWait time.Duration

	running      counter[string]
	mu           sync.Mutex
	newer, older map[string]recentCommit // older is dropped when newer is full
}

// recentCommit is a commit that may have been applied.
type recentCommit struct {
	succeeded bool
	principal store.Hash // of the attempt that succeeded
}

// Marks reads the records of all nodes' commits; see reservation.Marks.
type Marks interface {
	Load(ctx context.Context, key string, isOptional bool) (*store.Record, error)
	Await(ctx context.Context, held *store.Record) *store.Record
}

const maxRecentCommits = 1 << 15

// CommitHistory summarizes the results of a commit's attempts.
type CommitHistory struct{ MayBeApplied, Succeeded bool }

// Start records that a commit is running. The caller must call Finish with its result.
func (c *RecentCommits) Start(id CommitID) { c.running.add(id.Key, 1) }

// Finish records the result of a commit.
func (c *RecentCommits) Finish(id CommitID, result CommitHistory) {
	// Decrement last, so that remembered always sees the attempt as either running or finished.
	defer c.running.add(id.Key, -1)
	if result.MayBeApplied {
		c.remember(id, recentCommit{result.Succeeded, id.Principal})
	}
}

func (c *RecentCommits) remember(id CommitID, commit recentCommit) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newer == nil || len(c.newer) >= maxRecentCommits {
		c.older = c.newer
		c.newer = map[string]recentCommit{}
	}
	if !c.newer[id.Whole].succeeded {
		c.newer[id.Key] = recentCommit{}
		c.newer[id.Whole] = commit
	}
}

// remembered returns the history of a commit's running and finished attempts on this node.
func (c *RecentCommits) remembered(id CommitID) CommitHistory {
	c.mu.Lock()
	defer c.mu.Unlock()
	history := CommitHistory{MayBeApplied: c.isRunning(id)}
	for _, commits := range []map[string]recentCommit{c.newer, c.older} {
		if _, ok := commits[id.Key]; ok {
			history.MayBeApplied = true
		}
		if commit := commits[id.Whole]; commit.succeeded && id.mayBeFrom(commit.principal) {
			history.Succeeded = true
		}
	}
	return history
}

func (c *RecentCommits) isRunning(id CommitID) bool { return c.running.add(id.Key, 0) > 0 }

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

// lookup says how much a caller needs to know about a commit's other attempts.
type lookup struct {
	shouldWait bool // for running attempts to finish
	isOptional bool // see reservation.Marks.Load
}

// others returns the history of a commit's attempts on all nodes, or on this one if marks is nil or
// fails.
func (c *RecentCommits) others(ctx context.Context, marks Marks, id CommitID, how lookup) (_ CommitHistory, hasWaited bool, _ error) {
	if id == (CommitID{}) {
		return CommitHistory{}, false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.MaxWait)
	defer cancel()
	hasWaited = how.shouldWait && c.Await(ctx, id)
	history := c.remembered(id)
	if marks == nil || history.Succeeded {
		return history, hasWaited, nil
	}
	record, err := marks.Load(ctx, id.Key, how.isOptional)
	if how.shouldWait && record != nil && !record.Final() && !record.LeaseExpired {
		record, hasWaited = marks.Await(ctx, record), true
	}
	history.MayBeApplied = history.MayBeApplied || record != nil
	history.Succeeded = id.succeededIn(record)
	if history.Succeeded {
		c.remember(id, recentCommit{true, record.Binding.Principal}) // the request may ask again, and the store may fail by then
	}
	return history, hasWaited, err
}
