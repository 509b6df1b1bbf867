package recovery

import (
	"bytes"
	"context"
	"io"
	"net/http"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// A server that rejects a commit's caller would reject the subrequests too, so only this node's
// memory and the store can show that an earlier attempt may have applied the commit.

// RefusedCommit is a commit that the server rejected before it reached its handler.
type RefusedCommit struct {
	HTTP   *http.Request
	Target string // see CommitIDOf
	Status int
	HasKey bool
	// Key is the key of the request's record, if it has a valid one.
	Key string
	// MaxBody limits the body of a commit whose beginning is known.
	MaxBody int64
	Marks   Marks // may be nil
	// Start, if set, receives the first admission.MaxSmallRequest bytes of the body, if it is read.
	Start *[]byte
}

// AfterRefusal reports whether earlier attempts make it unsafe to send a rejection. The client
// needs a success if Succeeded is set, and "state unknown" if MayBeApplied is. AfterRefusal may
// read the request body, and may wait for a running attempt until ctx is done.
func (c *RecentCommits) AfterRefusal(ctx context.Context, rejected RefusedCommit) CommitHistory {
	engine := iceberg.EngineOf(rejected.HTTP.Header)
	isFinal := isFinalRejection(rejected.Status, engine)
	// Even a client that would renew its token needs the success, because it may have no secret.
	wantsSuccess := httpmsg.IsClientError(rejected.Status) && engine.AcceptsBareSuccess()
	isFinalWithoutKey := isFinal && !rejected.HasKey
	if !wantsSuccess && !isFinalWithoutKey {
		return CommitHistory{}
	}
	earlier := c.earlierAttempts(ctx, rejected, wantsSuccess, wantsSuccess && isFinal)
	return CommitHistory{Succeeded: wantsSuccess && earlier.Succeeded, MayBeApplied: isFinalWithoutKey && earlier.MayBeApplied}
}

// isFinalRejection reports whether engine may abandon a commit and delete its files after status.
func isFinalRejection(status int, engine iceberg.Engine) bool {
	if asksForNewToken(status) {
		return engine.DeletesAfterExpiredToken()
	}
	return httpmsg.IsClientError(status)
}

func asksForNewToken(status int) bool {
	return status == http.StatusUnauthorized || status == httpmsg.StatusAuthenticationTimeout
}

// LosesKey reports whether status makes the client with header repeat its request under a new key.
func LosesKey(header http.Header, status int) bool {
	return asksForNewToken(status) && iceberg.EngineOf(header).ReplacesKeyAfterRenewal()
}

// earlierAttempts returns what is known about the commit in a rejected request. Only the commit's
// author knows its random IDs. If shouldWait is true, it first waits for running attempts to finish.
func (c *RecentCommits) earlierAttempts(ctx context.Context, rejected RefusedCommit, wantsSuccess, shouldWait bool) CommitHistory {
	body := rejected.HTTP.Body
	if body == nil {
		return CommitHistory{}
	}
	// Read errors can be ignored, because a truncated body hashes to a different ID.
	start, _ := io.ReadAll(io.LimitReader(body, admission.MaxSmallRequest))
	if rejected.Start != nil {
		*rejected.Start = start
	}
	isWhole := len(start) < admission.MaxSmallRequest
	if len(start) == 0 || isWhole && !mayHaveRandomIDs(start) {
		return CommitHistory{} // this spares the store
	}
	hash := binding.NewCommitHash(rejected.Target)
	size, _ := io.Copy(hash, io.LimitReader(io.MultiReader(bytes.NewReader(start), body), admission.MaxAnonymousBody))
	id := CommitID{Key: hash.Key(), Whole: hash.Key(), Principal: principalOf(ctx)}
	earlier := c.history(ctx, rejected, id, shouldWait)
	if size == admission.MaxAnonymousBody && wantsSuccess && earlier.MayBeApplied { // a success needs the whole body
		_, _ = io.Copy(hash, io.LimitReader(body, rejected.MaxBody-size+1))
		id.Whole = hash.Key()
		return c.history(ctx, rejected, id, shouldWait)
	}
	return earlier
}

// history returns what this node and the store know about the rejected commit id.
func (c *RecentCommits) history(ctx context.Context, rejected RefusedCommit, id CommitID, shouldWait bool) CommitHistory {
	if !rejected.HasKey {
		history, _, err := c.others(ctx, rejected.Marks, id, lookup{shouldWait: shouldWait})
		history.MayBeApplied = history.MayBeApplied || err != nil
		return history
	}

	// A keyed commit has no mark, but its record names the commit too.
	history, _, _ := c.others(ctx, nil, id, lookup{shouldWait: shouldWait})
	if history.Succeeded || rejected.Marks == nil || rejected.Key == "" {
		return history
	}
	record, _ := rejected.Marks.Load(ctx, rejected.Key, false) // the guard checks a key's record again, and reports the error
	return CommitHistory{MayBeApplied: history.MayBeApplied || record != nil, Succeeded: id.succeededIn(record)}
}

// searchForRejectedCaller replaces searchCommit when the server has rejected the caller.
// Subrequests would be rejected too, so it relies on the known attempts alone.
func (r *Recovery) searchForRejectedCaller(a Attempt) verdict.Search {
	if !mayHaveRandomIDs(r.Body) {
		return verdict.Search{Presence: verdict.Unrecognizable}
	}
	others, _ := r.otherAttempts(a, r.engine().AcceptsBareSuccess())
	return verdict.Search{Read: verdict.ReadDenied, OtherMayApply: others.MayBeApplied, OtherSucceeded: others.Succeeded}
}
