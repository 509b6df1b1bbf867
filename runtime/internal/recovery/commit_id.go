package recovery

import (
	"bytes"
	"context"
	"crypto/sha256"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/store"
)

// CommitID holds hashes of a commit's URL and body. Zero means no commit.
type CommitID struct {
	// Key covers only as much of the body as the guard reads for a rejected caller, so two large
	// commits may share it. Whole covers all of it.
	Key, Whole string
	// Principal is the digest of the caller's name, as in store.Binding.
	Principal store.Hash
}

// anonymous is the digest of a caller without a principal, such as one whose token has expired.
var anonymous store.Hash = sha256.Sum256(nil)

func principalOf(ctx context.Context) store.Hash {
	return sha256.Sum256([]byte(identity.Principal(ctx)))
}

// mayBeFrom reports whether principal may be the commit's caller. Another user's success says nothing
// about this commit, because the same URL may lead to another tenant's table.
func (id CommitID) mayBeFrom(principal store.Hash) bool {
	return id.Principal == principal || id.Principal == anonymous || principal == anonymous
}

// IdentifyCommit returns the ID of the request's commit, or zero if the same body may be a new
// request, such as a creation without a UUID that follows a drop. A body that can't be parsed may
// still have files to protect. For target, see CommitIDOf.
func (r *Recovery) IdentifyCommit(target string) CommitID {
	if !mayHaveRandomIDs(r.Body) {
		return CommitID{}
	}
	if request := r.parseCommit(); request != nil && !request.IsRecognizable() {
		return CommitID{}
	}
	return CommitIDOf(r.HTTP.Context(), target, r.Body)
}

// mayHaveRandomIDs reports whether a commit may add a snapshot or create a table, in which case an
// identical body must be a retry. It doesn't parse the body, and assumes so of a compressed one.
func mayHaveRandomIDs(body []byte) bool {
	isCompressed := !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{"))
	return isCompressed || bytes.Contains(body, []byte(`"add-snapshot"`)) || bytes.Contains(body, []byte(`"assert-create"`))
}

// CommitIDOf returns the ID of a commit by the caller in ctx. target identifies its URL and tenant.
func CommitIDOf(ctx context.Context, target string, body []byte) CommitID {
	hash := binding.NewCommitHash(target)
	end := min(len(body), admission.MaxAnonymousBody)
	_, _ = hash.Write(body[:end])
	key := hash.Key()
	_, _ = hash.Write(body[end:])
	return CommitID{Key: key, Whole: hash.Key(), Principal: principalOf(ctx)}
}

// RouteID returns an ID shared by all in-flight commits to a path. It is for the outer layer, which
// doesn't read the body.
func RouteID(r *http.Request) CommitID { return CommitID{Key: r.URL.Path} }

// Success returns the outcome that marks the commit as applied.
func (id CommitID) Success() store.Outcome {
	o := outcome.New(http.StatusNoContent, http.Header{})
	outcome.Note{Commit: id.Whole}.AddTo(o)
	return *o
}

// succeededIn reports whether record, which may be nil, holds a success of this very commit.
func (id CommitID) succeededIn(record *store.Record) bool {
	if record == nil || !record.Final() || !id.mayBeFrom(record.Binding.Principal) {
		return false
	}
	return httpmsg.IsSuccess(record.Outcome.Status) && outcome.NoteOf(record.Outcome).Commit == id.Whole
}
