package work

import (
	"context"
	"time"
)

const (
	// MaxPlanWait is how long a scan request waits for memory. It is long because one query sends
	// many requests at once, and PyIceberg doesn't retry.
	MaxPlanWait = 30 * time.Second
	// PlanMemory returns defaultPlanMemory when there is no limit, and never less than
	// minPlanMemory.
	defaultPlanMemory, minPlanMemory = 64 << 20, 4 << 20
)

// ReservePlan is like [Reserve], for a request that plans a scan. Such requests share at most half
// of the metadata pool, so that commits can proceed. Only a request's first call has an effect. A
// later Reserve is counted on top, and can use the other half.
func ReservePlan(ctx context.Context, size int64) error {
	r := reservationOf(ctx)
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.plan > 0 || r.released {
		return nil
	}
	l := r.limit
	size = min(size+r.metadata, l.largest)
	l.metadata.Release(r.metadata) // preserve the reservation order
	r.metadata = 0
	if err := l.acquire(ctx, l.plans, size, MaxPlanWait); err != nil {
		return err
	}
	if err := l.acquire(ctx, l.metadata, size, MaxPlanWait); err != nil {
		l.plans.Release(size)
		return err
	}
	r.plan = size
	return nil
}

// PlanMemory returns the total number of bytes that the server's plans may retain between requests.
func PlanMemory(ctx context.Context) int64 {
	if r := reservationOf(ctx); r != nil {
		return max(2*r.limit.largest, minPlanMemory)
	}
	return defaultPlanMemory
}
