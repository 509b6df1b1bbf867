package chaos

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// summary holds the results of a run.
type summary struct {
	Mode     mode
	Seed     uint64
	Duration time.Duration

	Mutations, Acknowledged, Refused int
	// Unknown counts the mutations with an unknown outcome by operation.
	Unknown map[string]int

	Attempts, Lost, Duplicates    int64
	Kills, Freezes                int64
	Restarts, Conflicts           int64
	Repeated, Unrecorded, Orphans int
	Violations                    []violation
}

func (s *summary) String() string {
	return fmt.Sprintf("%s: seed %d, %v: %d mutations (%d acknowledged, %d refused, %s unknown), %d attempts, "+
		"%d responses lost, %d duplicates, %d kills, %d freezes, %d database restarts, %d conflicts, %d repeated, %d unrecorded, %d orphans, %d violations",
		s.Mode, s.Seed, s.Duration, s.Mutations, s.Acknowledged, s.Refused, s.unknown(), s.Attempts,
		s.Lost, s.Duplicates, s.Kills, s.Freezes, s.Restarts, s.Conflicts, s.Repeated, s.Unrecorded, s.Orphans, len(s.Violations))
}

// unknown returns the number of mutations with an unknown outcome, and their operations.
func (s *summary) unknown() string {
	total := 0
	var parts []string
	for _, operation := range slices.Sorted(maps.Keys(s.Unknown)) {
		total += s.Unknown[operation]
		parts = append(parts, fmt.Sprintf("%s %d", operation, s.Unknown[operation]))
	}
	if total == 0 {
		return "0"
	}
	return fmt.Sprintf("%d (%s)", total, strings.Join(parts, ", "))
}

// count returns the number of violations of the given kinds.
func (s *summary) count(kinds ...kind) (n int) {
	for _, v := range s.Violations {
		for _, k := range kinds {
			if v.Kind == k {
				n++
			}
		}
	}
	return n
}

const shownViolations = 20

// requireNoViolations fails the test for each violation.
func (s *summary) requireNoViolations(t *testing.T) {
	t.Helper()
	for i, v := range s.Violations {
		if i == shownViolations {
			t.Errorf("%s, seed %d: and %d more", s.Mode, s.Seed, len(s.Violations)-i)
			return
		}
		t.Errorf("%s, seed %d: violation: %v", s.Mode, s.Seed, v)
	}
	if s.Acknowledged == 0 {
		t.Errorf("%s, seed %d: no mutation was acknowledged", s.Mode, s.Seed)
	}
}

const reportHead = `| mode | seed | duration | mutations | attempts | responses lost | duplicates | kills | freezes | database restarts | conflicts | unknown | lost | doubled | falsely failed | other violations |
|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|---|
`

// report writes summaries as a Markdown table.
type report struct {
	mu   sync.Mutex
	rows []string
}

func (r *report) add(s *summary) {
	r.mu.Lock()
	defer r.mu.Unlock()
	lostOnes, doubledOnes, falseOnes := s.count(lost), s.count(doubled, torn), s.count(falselyFailed)
	r.rows = append(r.rows, fmt.Sprintf("| %s | %d | %v | %d | %d | %d | %d | %d | %d | %d | %d | %s | %d | %d | %d | %d |\n",
		s.Mode, s.Seed, s.Duration, s.Mutations, s.Attempts, s.Lost, s.Duplicates, s.Kills, s.Freezes, s.Restarts, s.Conflicts, s.unknown(),
		lostOnes, doubledOnes, falseOnes, len(s.Violations)-lostOnes-doubledOnes-falseOnes))
}

func (r *report) write(path string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(reportHead+strings.Join(r.rows, "")), 0o644)
}
