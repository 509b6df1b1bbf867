package memory

import (
	"container/heap"
	"time"
)

// expiryHeap implements heap.Interface as a min-heap ordered by expiry.
type expiryHeap []*entry

func (h *expiryHeap) Len() int           { return len(*h) }
func (h *expiryHeap) Less(i, j int) bool { return (*h)[i].ExpiresAt.Before((*h)[j].ExpiresAt) }

func (h *expiryHeap) Swap(i, j int) {
	entries := *h
	entries[i], entries[j] = entries[j], entries[i]
	entries[i].heapIndex = i
	entries[j].heapIndex = j
}

func (h *expiryHeap) Push(value any) {
	e := value.(*entry)
	e.heapIndex = len(*h)
	*h = append(*h, e)
}

func (h *expiryHeap) Pop() any {
	entries := *h
	last := len(*h) - 1
	e := entries[last]
	entries[last] = nil
	*h = entries[:last]
	return e
}

// setExpiry changes an entry's expiry. The caller must hold mu.
func (s *Store) setExpiry(e *entry, at time.Time) {
	e.ExpiresAt = at
	heap.Fix(&s.byExpiry, e.heapIndex)
}

// deleteExpired deletes up to limit expired records, oldest first, and returns how many it deleted.
// It needn't check leases, because a reservation never expires before its lease. The caller must
// hold mu.
func (s *Store) deleteExpired(now time.Time, limit int) (deleted int) {
	for ; deleted != limit && len(s.byExpiry) > 0 && s.byExpiry[0].expired(now); deleted++ {
		s.delete(s.byExpiry[0])
	}
	return deleted
}
