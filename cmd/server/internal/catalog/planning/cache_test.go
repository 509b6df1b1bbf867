package planning

import (
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/runtime"
)

const testCapacity = 16 << 20

// fetch simulates one request for a part of a scan whose item takes size MiB. It reports whether it
// had to build the item.
func fetch(t *testing.T, c *cache, scan byte, size int, isLast bool) (built bool, _ error) {
	l := &lease{cache: c, capacity: testCapacity}
	defer l.release()
	it, err := l.get(t.Context(), cacheKey{scan}, func(*item) (err error) {
		for i := 0; i < size && err == nil; i++ {
			<-time.After(10 * time.Millisecond)
			err = l.reserve(t.Context(), 1<<20)
		}
		built = err == nil
		return err
	})
	if err != nil {
		return false, err
	}
	if l.keep(it); isLast {
		l.markEnd(it)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.size > testCapacity+smallItem {
		t.Errorf("the cache holds %d bytes, want at most %d", c.size, testCapacity+smallItem)
	}
	return built, nil
}

// Scans that do not fit together run one after the other, and each reads its manifests once.
func TestScansShareTheCache(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			c := newCache()
			var scans sync.WaitGroup
			for scan := range byte(6) {
				scans.Go(func() {
					const parts, maxRetries = 20, 1000
					random := rand.New(rand.NewPCG(seed, uint64(scan)))
					size, builds, retries := 5+random.IntN(10), 0, 0
					for part := 0; part < parts && retries < maxRetries; {
						<-time.After(time.Duration(random.IntN(500)) * time.Millisecond)
						built, err := fetch(t, c, scan, size, part == parts-1)
						if _, isBusy := errors.AsType[*runtime.Error](err); isBusy {
							retries++
							continue
						}
						if part++; built || err != nil {
							builds++
						}
					}
					if builds != 1 || retries == maxRetries {
						t.Errorf("seed %d, scan %d: got %d builds and %d retries, want 1 build and fewer than %d retries",
							seed, scan, builds, retries, maxRetries)
					}
				})
			}
			scans.Wait()
			<-time.After(maxIdle)
			if _, err := fetch(t, c, 9, 16, true); !fault.Is(err, fault.Unsupported) || c.size != 0 || len(c.items) != 0 {
				t.Errorf("fetch of an oversized scan = %v, leaving %d bytes in %d items; want Unsupported and an empty cache",
					err, c.size, len(c.items))
			}
		})
	}
}
