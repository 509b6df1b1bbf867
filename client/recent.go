package client

import "sync"

// recentLimit is the minimum number of items that a recentSet remembers.
const recentLimit = 10_000

// recentSet is a bounded multiset of recently added strings. The zero value is empty. It is safe
// for concurrent use.
type recentSet struct {
	mu           sync.Mutex
	newer, older map[string]int
}

// add adds item and reports whether it was already present.
func (s *recentSet) add(item string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	count := s.newer[item] + s.older[item]
	delete(s.newer, item)
	delete(s.older, item)
	if s.newer == nil || len(s.newer) >= recentLimit {
		s.older = s.newer
		s.newer = map[string]int{}
	}
	s.newer[item] = count + 1
	return count > 0
}

// removeIfSingle removes item unless it was added more than once, in which case it returns false.
func (s *recentSet) removeIfSingle(item string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newer[item]+s.older[item] > 1 {
		return false
	}
	delete(s.newer, item)
	delete(s.older, item)
	return true
}

func (s *recentSet) has(item string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.newer[item]+s.older[item] > 0
}

// remove removes item and reports whether it was present.
func (s *recentSet) remove(item string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	count := s.newer[item] + s.older[item]
	delete(s.newer, item)
	delete(s.older, item)
	return count > 0
}
