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

// If the server refuses the caller of a commit, it would refuse the subrequests too. So only this node's memory can show
// that an earlier attempt may have applied the commit.

// RefusedCommit is a commit that the server has refused before its handler.
type RefusedCommit struct {
	HTTP   *http.Request
	Target string // see CommitIDOf
	Status int
	HasKey bool
}

// AfterRefusal returns the facts that forbid a refusal. With Succeeded, the client needs a success, and with MayBeApplied it needs
// "state unknown". AfterRefusal may read the body of the request, and wait for a running attempt until ctx ends.
func (c *RecentCommits) AfterRefusal(ctx context.Context, rejected RefusedCommit) CommitHistory {
	engine := iceberg.EngineOf(rejected.HTTP.Header)
	wantsSuccess := rejected.Status == http.StatusForbidden && engine.DeletesAfterAnyError()
	isFinalWithoutKey := !rejected.HasKey && isFinalRejection(rejected.Status, engine)
	if !wantsSuccess && !isFinalWithoutKey {
		return CommitHistory{}
	}
	earlier := c.earlierAttempts(ctx, rejected, wantsSuccess)
	return CommitHistory{Succeeded: wantsSuccess && earlier.Succeeded, MayBeApplied: !rejected.HasKey && earlier.MayBeApplied}
}

// isFinalRejection reports whether an engine gives a commit up after a status.
func isFinalRejection(status int, engine iceberg.Engine) bool {
	if slices.Contains([]int{http.StatusUnauthorized, httpmsg.StatusAuthenticationTimeout}, status) {
		return engine.DeletesAfterExpiredToken() // unlike DuckDB and PyIceberg, Java does not renew its token
	}
	return status == http.StatusForbidden
}

// earlierAttempts returns what this node knows of the commit in a refused request. Only its writer knows the
// commit's random IDs. If waits is true, it first waits for the attempts that still run.
func (c *RecentCommits) earlierAttempts(ctx context.Context, rejected RefusedCommit, shouldWait bool) CommitHistory {
	if rejected.HTTP.Body == nil || rejected.HTTP.ContentLength > admission.MaxAnonymousBody {
		return CommitHistory{}
	}
	var hash maphash.Hash
	hash.SetSeed(commitSeed)
	body := &httpmsg.LimitedCopy{Free: admission.MaxSmallRequest}
	_, _ = io.Copy(io.MultiWriter(&hash, body), io.LimitReader(rejected.HTTP.Body, admission.MaxAnonymousBody)) // a part of the body has another ID
	id := commitIDOfHash(rejected.Target, hash.Sum64())
	if shouldWait {
		c.Await(ctx, id)
	}

	history := c.others(id)
	isTooLargeToSearch := body.Free < 0
	if history.MayBeApplied && (isTooLargeToSearch || mayHaveRandomIDs(rejected.HTTP.Header, body.Data)) {
		return history
	}
	return CommitHistory{}
}

// mayHaveRandomIDs reports whether a commit may add a snapshot or create a table, so that an equal body is its
// repetition. It neither unpacks nor parses the body, because the server has refused the caller.
func mayHaveRandomIDs(header http.Header, body []byte) bool {
	if httpmsg.ContentCoding(header) != "" {
		return true
	}
	return bytes.Contains(body, []byte(`"add-snapshot"`)) || bytes.Contains(body, []byte(`"assert-create"`))
}

// searchForRejectedCaller replaces the search for a commit whose caller the server has refused. The subrequests would be
// refused too, so only this node's memory counts.
func (r *Recovery) searchForRejectedCaller() verdict.Search {
	if !mayHaveRandomIDs(r.HTTP.Header, r.Body) {
		return verdict.Search{Presence: verdict.Unrecognizable}
	}
	if r.engine().DeletesAfterAnyError() {
		r.Commits.Await(r.HTTP.Context(), r.Commit)
	}
	others := r.Commits.others(r.Commit)
	return verdict.Search{Read: verdict.ReadDenied, OtherMayApply: others.MayBeApplied, OtherSucceeded: others.Succeeded}
}
