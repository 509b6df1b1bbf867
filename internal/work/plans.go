package work

import (
	"context"
	"time"
)

const (
	// MaxPlanWait is how long a request for a scan waits for memory. It is long because one query sends many requests at
	// once, and PyIceberg does not retry.
	MaxPlanWait = 30 * time.Second
	// defaultPlanMemory is the result of PlanMemory without a limit, and minPlanMemory is its smallest result.
	defaultPlanMemory, minPlanMemory = 64 << 20, 4 << 20
)

// ReservePlan is [Reserve] for a request that plans a scan. Such requests get at most half of the bytes for metadata, so that
// commits continue. Only the first call of a request has an effect. A later Reserve counts in addition, and can use the other half.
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
	l.metadata.Release(r.metadata) // to keep the order of reservations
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

// PlanMemory returns the number of bytes that all plans of the server may keep between their requests.
func PlanMemory(ctx context.Context) int64 {
	if r := reservationOf(ctx); r != nil {
		return max(2*r.limit.largest, minPlanMemory)
	}
	return defaultPlanMemory
}
