package runtime

import (
	"net/http"
	"sync/atomic"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/store"
)

// The second check of a late commit can be blocked like any other read, and is then postponed; see
// postponement. That check counts only while the key is reserved. So the request keeps its key, and its next pass
// through the authentication is the check. A 503 in its place would stop all commits while the team's pool is full.

// keptKey is a reservation that a request holds between two passes through the middlewares.
type keptKey struct {
	owner     *keyedRequest
	stopLease func() (lost bool)
	isTaken   atomic.Bool
}

// isWaiting reports whether the reservation exists, and the next pass has not taken it.
func (r *keptKey) isWaiting() bool { return r != nil && !r.isTaken.Load() }

// refusalOfNextPass returns the response if a middleware has refused the next pass with a status. The first pass may
// have used up the caller's token or quota, so the client's retry waits for its read, and does not postpone it.
func (r *keptKey) refusalOfNextPass(status int) error {
	if status == http.StatusTooManyRequests {
		r.owner.caller.noteThrottled()
	} else if httpmsg.IsUnauthenticated(status) {
		r.owner.caller.noteUsedToken()
	}
	return waitedTooLongError()
}

// take hands the reservation over. It returns false if there is none, or if it is lost or already taken.
func (r *keptKey) take() (store.Token, bool) {
	if r == nil || r.isTaken.Swap(true) {
		return "", false
	}
	isLost := r.stopLease()
	return r.owner.claim.Token, !isLost
}

// release frees the key, unless the next pass has taken it.
func (r *keptKey) release() {
	token, isHeld := r.take()
	if !isHeld {
		return
	}
	k := r.owner
	ctx, cancel := k.detachedContext(storeTimeout)
	defer cancel()
	if err := k.g.store.Release(ctx, k.claim.Key, token); err != nil {
		k.log().Warn("cannot release a key, so its retry waits until the lease ends", "cause", err)
	}
}

// chooseToken sets the token for the next reservation. That is the token of the previous pass if it has kept the key.
func (k *keyedRequest) chooseToken() {
	if k.progress.handover != nil {
		k.claim.Token, k.hasKeptKey = k.progress.handover.key.take()
	}
	if !k.hasKeptKey {
		k.claim.Token = store.NewToken()
	}
}
