package reservation

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/store"
)

// StartRenewal keeps the key reserved until StopRenewal is called. initial is the reservation's
// initial lease.
func (k *Key) StartRenewal(initial time.Duration) { k.stopRenewal = k.renewLeaseInBackground(initial) }

// StopRenewal stops renewing the lease and reports whether another attempt took over the key. It
// may be called more than once.
func (k *Key) StopRenewal() (isLost bool) { return k.stopRenewal != nil && k.stopRenewal() }

func (k *Key) renewLeaseInBackground(initial time.Duration) (stop func() (lost bool)) {
	claim := k.Claim
	period := claim.Lease / 4
	stopRenewals := make(chan func() (lost bool), 1)
	first := time.AfterFunc(initial-3*period, func() { // most handlers finish before this fires
		ctx, cancel := context.WithCancel(k.keys.Background.Context())
		result := make(chan bool, 1)
		stopRenewals <- func() bool {
			cancel()
			return <-result
		}
		result <- k.renewUntilDone(ctx, claim, period)
	})
	return sync.OnceValue(func() bool { return !first.Stop() && (<-stopRenewals)() })
}

// renewUntilDone renews the lease every period until ctx is done or another attempt takes over the
// key.
func (k *Key) renewUntilDone(ctx context.Context, claim store.Claim, period time.Duration) (lost bool) {
	for err := ctx.Err(); err == nil && !lost; err = wait.For(ctx, period) {
		renewal, cancel := context.WithTimeout(ctx, min(StoreTimeout, period))
		failure := k.keys.Store.Renew(renewal, claim.Key, claim.Token, claim.Lease)
		cancel()
		lost = errors.Is(failure, store.ErrLeaseLost)
		if failure != nil && ctx.Err() == nil {
			k.log.Logger().Warn("lease renewal failed", slog.Any("cause", failure))
		}
	}
	return lost
}
