package cache_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/cache"
)

type key string

func (k key) Slot() key { return k }

// If the first read is only slow, and the memory does not suffice for a second one, the waiting requests get the first result.
// The value is too large for the cache.
func TestSlowReadIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := cache.New[key, key](0, func(string) int64 { return 1 })
		var reads, successes atomic.Int64
		var requests sync.WaitGroup
		start := time.Now()
		for range 64 {
			requests.Go(func() {
				value, _ := c.Get(t.Context(), "file", func() (string, error) {
					if reads.Add(1) > 1 {
						return "", errors.New("busy")
					}
					<-time.After(5 * time.Second)
					return "content", nil
				})
				if value == "content" {
					successes.Add(1)
				}
			})
		}
		requests.Wait()
		if reads.Load() != 2 || successes.Load() != 63 || time.Since(start) != 5*time.Second {
			t.Errorf("%d reads and %d successes in %v", reads.Load(), successes.Load(), time.Since(start))
		}
	})
}
