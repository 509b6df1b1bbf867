package reservation

import (
	"context"
	"sync/atomic"

	"github.com/onceberg/onceberg/store"
)

// Kept is a reservation that outlives its Key because the request will reach the guard a second
// time. A nil Kept holds no reservation.
type Kept struct {
	ctx         context.Context // only for its values
	owner       *Key
	stopRenewal func() (isLost bool)
	isTaken     atomic.Bool
}

// Keep renews the lease until another Key resumes the reservation in Reserve, or until Kept.Release
// is called.
func (k *Key) Keep(ctx context.Context) *Kept {
	return &Kept{ctx: ctx, owner: k, stopRenewal: k.renewLeaseInBackground(k.Claim.Lease)}
}

// IsKept reports whether Reserve resumed a kept reservation.
func (k *Key) IsKept() bool { return k.isKept }

// IsWaiting reports whether the reservation exists and no Key has resumed it.
func (r *Kept) IsWaiting() bool { return r != nil && !r.isTaken.Load() }

// take returns the reservation's token, or false if it is missing, lost or already taken.
func (r *Kept) take() (store.Token, bool) {
	if r == nil || r.isTaken.Swap(true) {
		return "", false
	}
	isLost := r.stopRenewal()
	return r.owner.Claim.Token, !isLost
}

// Release frees the key unless another Key has resumed the reservation.
func (r *Kept) Release() {
	if _, isHeld := r.take(); !isHeld {
		return
	}
	ctx, cancel := detach(r.ctx)
	defer cancel()
	if err := r.owner.write(ctx, ending{isRelease: true}); err != nil {
		r.owner.log.Logger().Warn("releasing a key failed, so retries must wait until its lease expires", "cause", err)
	}
}
