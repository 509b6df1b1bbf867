package recovery

import (
	"bytes"
	"context"
	"hash/maphash"
	"io"
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// A server that rejects a commit's caller would reject the subrequests too, so only this node's
// memory can show that an earlier attempt may have applied the commit.

// RefusedCommit is a commit that the server rejected before it reached its handler.
type RefusedCommit struct {
	HTTP   *http.Request
	Target string // see CommitIDOf
	Status int
	HasKey bool
}

// AfterRefusal reports whether earlier attempts make it unsafe to send a rejection. The client
// needs a success if Succeeded is set, and "state unknown" if MayBeApplied is. AfterRefusal may
// read the request body, and may wait for a running attempt until ctx is done.
func (c *RecentCommits) AfterRefusal(ctx context.Context, rejected RefusedCommit) CommitHistory {
	engine := iceberg.EngineOf(rejected.HTTP.Header)
	isFinal := isFinalRejection(rejected.Status, engine)
	wantsSuccess := isFinal && engine.AcceptsBareSuccess()
	isFinalWithoutKey := isFinal && !rejected.HasKey
	if !wantsSuccess && !isFinalWithoutKey {
		return CommitHistory{}
	}
	earlier := c.earlierAttempts(ctx, rejected, wantsSuccess)
	return CommitHistory{Succeeded: wantsSuccess && earlier.Succeeded, MayBeApplied: !rejected.HasKey && earlier.MayBeApplied}
}

// isFinalRejection reports whether engine may abandon a commit and delete its files after status.
func isFinalRejection(status int, engine iceberg.Engine) bool {
	if slices.Contains([]int{http.StatusUnauthorized, httpmsg.StatusAuthenticationTimeout}, status) {
		return engine.DeletesAfterExpiredToken()
	}
	return httpmsg.IsClientError(status)
}

// earlierAttempts returns what this node knows about the commit in a rejected request. Only the
// commit's author knows its random IDs. If shouldWait is true, it first waits for running attempts
// to finish.
func (c *RecentCommits) earlierAttempts(ctx context.Context, rejected RefusedCommit, shouldWait bool) CommitHistory {
	if rejected.HTTP.Body == nil || rejected.HTTP.ContentLength > admission.MaxAnonymousBody {
		return CommitHistory{}
	}
	var hash maphash.Hash
	hash.SetSeed(commitSeed)
	// Read errors can be ignored, because a truncated body hashes to a different ID.
	_, _ = io.Copy(&hash, io.LimitReader(rejected.HTTP.Body, admission.MaxAnonymousBody))
	id := commitIDOfHash(rejected.Target, hash.Sum64())
	if shouldWait {
		c.Await(ctx, id)
	}
	return c.others(id)
}

// mayHaveRandomIDs reports whether a commit may add a snapshot or create a table, in which case an
// identical body must be a retry. It doesn't parse the body, and assumes so of a compressed one.
func mayHaveRandomIDs(body []byte) bool {
	isCompressed := !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{"))
	return isCompressed || bytes.Contains(body, []byte(`"add-snapshot"`)) || bytes.Contains(body, []byte(`"assert-create"`))
}

// searchForRejectedCaller replaces searchCommit when the server has rejected the caller.
// Subrequests would be rejected too, so it relies on this node's memory alone.
func (r *Recovery) searchForRejectedCaller() verdict.Search {
	if !mayHaveRandomIDs(r.Body) {
		return verdict.Search{Presence: verdict.Unrecognizable}
	}
	if r.engine().AcceptsBareSuccess() {
		r.Commits.Await(r.HTTP.Context(), r.Commit)
	}
	others := r.Commits.others(r.Commit)
	return verdict.Search{Read: verdict.ReadDenied, OtherMayApply: others.MayBeApplied, OtherSucceeded: others.Succeeded}
}
