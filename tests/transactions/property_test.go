package transactions_test

import (
	"flag"
	"math/rand/v2"
	"testing"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

var (
	handlerCount = flag.Int("handlers", 30, "the number of handlers for each database and API")
	seed         = flag.Uint64("seed", 1, "the seed for the handlers")
)

// A concurrent handler runs this many times during the search, and while it is being shrunk.
const searchSchedules, shrinkSchedules = 3, 20

func TestMain(m *testing.M) { goleak.VerifyTestMain(testdb.Main(m)) }

func TestGeneratedHandlers(t *testing.T) {
	count := *handlerCount
	if testkit.Short() {
		count /= 6
	}
	for i, on := range targets() {
		t.Run(on.String(), func(t *testing.T) {
			t.Parallel()
			s := newServer(t, on)
			random := rand.New(rand.NewPCG(*seed, uint64(i)))
			failures := map[invariant]int{}
			limited := map[string]int{}
			for range count {
				h := generate(random, on)
				for _, l := range limits {
					if l.applies(on, h) {
						limited[l.reason]++
					}
				}
				found := s.check(h, searchSchedules)
				if found == nil {
					continue
				}
				failures[found.broken]++
				if failures[found.broken] == 1 {
					s.report(t, h, *found)
				}
			}
			for broken, n := range failures {
				t.Logf("%d of %d handlers violate: %s", n, count, broken)
			}
			for reason, n := range limited {
				t.Logf("%d of %d handlers fall under the limit: %s", n, count, reason)
			}
		})
	}
}

// report fails the test with the smallest handler that still violates the same invariant.
func (s *server) report(t *testing.T, h handler, found violation) {
	h = shrink(h, func(simpler handler) bool {
		again := s.check(simpler, shrinkSchedules)
		if again == nil || again.broken != found.broken {
			return false
		}
		found = *again
		return true
	})
	t.Errorf("-seed %d: violated: %s\n%s\n%s", *seed, found.broken, h, found.detail)
}
