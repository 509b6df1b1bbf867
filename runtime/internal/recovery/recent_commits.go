package recovery

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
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
	newer, older map[string]CommitHistory // older is dropped when newer is full
}

// Marks reads the records of all nodes' commits; see reservation.Marks.
type Marks interface {
	Load(ctx context.Context, key string) (*store.Record, error)
	Await(ctx context.Context, record *store.Record) *store.Record
}

const maxRecentCommits = 1 << 15

// CommitID holds hashes of a commit's URL and body. Zero means no commit.
type CommitID struct {
	// Key covers only as much of the body as the guard reads for a rejected caller, so two large
	// commits may share it. Whole covers all of it.
	Key, Whole string
}

// CommitHistory summarizes the results of a commit's attempts.
type CommitHistory struct{ MayBeApplied, Succeeded bool }

// CommitIDOf returns the ID of a commit, or zero if the same body may be a new request. target
// identifies its URL and tenant.
func CommitIDOf(target string, body []byte) CommitID {
	if !mayHaveRandomIDs(body) {
		return CommitID{}
	}
	hash := binding.NewCommitHash(target)
	end := min(len(body), admission.MaxAnonymousBody)
	_, _ = hash.Write(body[:end])
	key := hash.Key()
	_, _ = hash.Write(body[end:])
	return CommitID{Key: key, Whole: hash.Key()}
}

// RouteID returns an ID shared by all in-flight commits to a path. It is for the outer layer, which
// doesn't read the body.
func RouteID(r *http.Request) CommitID { return CommitID{Key: r.URL.Path} }

// Start records that a commit is running. The caller must call Finish with its result.
func (c *RecentCommits) Start(id CommitID) { c.running.add(id.Key, 1) }

// Finish records the result of a commit.
func (c *RecentCommits) Finish(id CommitID, result CommitHistory) {
	// Decrement last, so that remembered always sees the attempt as either running or finished.
	defer c.running.add(id.Key, -1)
	if !result.MayBeApplied {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newer == nil || len(c.newer) >= maxRecentCommits {
		c.older = c.newer
		c.newer = map[string]CommitHistory{}
	}
	result.Succeeded = result.Succeeded || c.newer[id.Whole].Succeeded
	c.newer[id.Key] = CommitHistory{MayBeApplied: true}
	c.newer[id.Whole] = result
}

// remembered returns the history of a commit's running and finished attempts on this node.
func (c *RecentCommits) remembered(id CommitID) CommitHistory {
	c.mu.Lock()
	defer c.mu.Unlock()
	return CommitHistory{
		MayBeApplied: c.isRunning(id) || c.newer[id.Key].MayBeApplied || c.older[id.Key].MayBeApplied,
		Succeeded:    c.newer[id.Whole].Succeeded || c.older[id.Whole].Succeeded,
	}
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

// others returns the history of a commit's attempts on all nodes, or on this one if marks is nil or
// fails. If shouldWait is true, it first waits for running attempts.
func (c *RecentCommits) others(ctx context.Context, marks Marks, id CommitID, shouldWait bool) (_ CommitHistory, hasWaited bool, _ error) {
	if id == (CommitID{}) {
		return CommitHistory{}, false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.MaxWait)
	defer cancel()
	hasWaited = shouldWait && c.Await(ctx, id)
	history := c.remembered(id)
	if marks == nil || history.Succeeded {
		return history, hasWaited, nil
	}
	record, err := marks.Load(ctx, id.Key)
	if shouldWait && record != nil && !record.Final() && !record.LeaseExpired {
		record, hasWaited = marks.Await(ctx, record), true
	}
	return CommitHistory{MayBeApplied: history.MayBeApplied || record != nil, Succeeded: id.succeededIn(record)}, hasWaited, err
}

// succeededIn reports whether record, which may be nil, holds a success of this very commit.
func (id CommitID) succeededIn(record *store.Record) bool {
	return record != nil && record.Final() && httpmsg.IsSuccess(record.Outcome.Status) && outcome.NoteOf(record.Outcome).Commit == id.Whole
}

// Success returns the outcome that marks the commit as applied.
func (id CommitID) Success() store.Outcome {
	o := outcome.New(http.StatusNoContent, http.Header{})
	outcome.Note{Commit: id.Whole}.AddTo(o)
	return *o
}
