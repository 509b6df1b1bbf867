package client

import "sync"

// recentLimit is the number of texts that a recentSet keeps at least.
const recentLimit = 10_000

// recentSet counts the texts that were added last. The zero value is empty. It is safe for
// concurrent use.
type recentSet struct {
	mu           sync.Mutex
	newer, older map[string]int
}

// add adds a text, and reports whether the set had it already.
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

// removeIfSingle removes a text that was added only once. It returns false if the text stays.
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

// remove removes a text, and reports whether the set had it.
func (s *recentSet) remove(item string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	count := s.newer[item] + s.older[item]
	delete(s.newer, item)
	delete(s.older, item)
	return count > 0
}
