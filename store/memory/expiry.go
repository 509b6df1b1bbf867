package memory

import (
	"container/heap"
	"time"
)

// expiryHeap orders entries by their expiry, the earliest first. It implements heap.Interface.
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

// setExpiry changes the expiry of an entry. The caller holds mu.
func (s *Store) setExpiry(e *entry, at time.Time) {
	e.ExpiresAt = at
	heap.Fix(&s.byExpiry, e.heapIndex)
}

// deleteExpired deletes at most limit expired records, the oldest first, and returns how
// many. A reservation never expires before its lease. The caller holds mu.
func (s *Store) deleteExpired(now time.Time, limit int) (deleted int) {
	for ; deleted != limit && len(s.byExpiry) > 0 && s.byExpiry[0].expired(now); deleted++ {
		s.delete(s.byExpiry[0])
	}
	return deleted
}
