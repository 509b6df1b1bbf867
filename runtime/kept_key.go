package runtime

import (
	"net/http"
	"sync/atomic"
	"time"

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

// blockedReadMemory is how long after a blocked read a late commit makes way without trying its read.
const blockedReadMemory = 10 * time.Second

// recheckOrPostpone is readOrPostpone for the second check of a late commit.
func (x *exchange) recheckOrPostpone(send func(givesUp bool) reading) reading {
	if !x.canPassAgain() {
		return send(false)
	}
	// Each blocked read holds a connection for seconds, and so makes the next commits late too. A signature may be
	// valid only once, so a signed request passes again only if it must.
	if !isWithin(&x.g.lastBlockedRead, blockedReadMemory) || isSigned(x.entryRequest()) {
		if found := send(true); !found.isBlocked {
			return found
		}
		x.g.noteBlockedRead()
	}
	if !x.handover.hold() {
		return blockedRead
	}

	k := x.keyed
	k.kept = &keptKey{owner: k, stopLease: k.renewLeaseInBackground(k.claim.Lease)}
	x.postponed = func(end *middlewareResult) error {
		if !x.handover.allowsNextPass(end) {
			k.kept.release()
			return nil
		}
		end.next = &nextPass{reads: x.handover.reads, body: x.state.body, key: k.kept}
		return nil
	}
	return blockedRead
}

// isWaiting reports whether the reservation exists, and the next pass has not taken it.
func (r *keptKey) isWaiting() bool { return r != nil && !r.isTaken.Load() }

// refusalOfNextPass returns the response if a middleware has refused the next pass with a status. The first pass may
// have used up the caller's token or quota, so the client's retry waits for its read, and does not postpone it.
func (r *keptKey) refusalOfNextPass(status int) error {
	if status == http.StatusTooManyRequests {
		r.owner.caller.noteThrottled()
	} else if isUnauthenticated(status) {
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
	if k.handover != nil {
		k.claim.Token, k.hasKeptKey = k.handover.key.take()
	}
	if !k.hasKeptKey {
		k.claim.Token = store.NewToken()
	}
}
