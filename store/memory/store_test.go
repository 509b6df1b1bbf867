package memory_test

import (
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
	"github.com/onceberg/onceberg/store/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// capacity is large enough for the suite, which uses a single principal.
const capacity = 6000

func TestStore(t *testing.T) {
	t.Parallel()
	storetest.Run(t, func(tb testing.TB) storetest.Instance {
		clock := newClock()
		return storetest.Instance{
			Store:    open(tb, memory.Options{MaxEntries: capacity, Clock: clock.Now}),
			Advance:  clock.Advance,
			Now:      clock.Now,
			Capacity: capacity,
		}
	})
}

func TestStoreWithRealClock(t *testing.T) {
	t.Parallel()
	storetest.Run(t, func(tb testing.TB) storetest.Instance {
		return storetest.Instance{
			Store:    open(tb, memory.Options{MaxEntries: capacity}),
			Capacity: capacity,
		}
	})
}

func TestNegativeLimits(t *testing.T) {
	t.Parallel()
	for _, options := range []memory.Options{{MaxEntries: -1}, {MaxBytes: -1}} {
		if _, err := memory.New(options); err == nil {
			t.Errorf("New(%+v) succeeded, want an error", options)
		}
	}
}

// If the clock is set back, no lease ends early and no record disappears.
func TestClockIsSetBack(t *testing.T) {
	t.Parallel()
	clock := newClock()
	s := open(t, memory.Options{Clock: clock.Now})
	execute(t, s, claimOn("final"), 2)
	if got, err := s.Reserve(t.Context(), claimOn("running")); err != nil || !got.Acquired {
		t.Fatalf("Reserve() = %+v, %v; want the key acquired", got, err)
	}
	clock.Advance(-90 * time.Second)
	for _, key := range []string{"final", "running"} {
		claim := claimOn(key)
		claim.Token = store.NewToken()
		if got, err := s.Reserve(t.Context(), claim); err != nil || got.Existing == nil {
			t.Fatalf("Reserve(%s) = %+v, %v; want the existing record", key, got, err)
		}
	}
	if n, err := s.PurgeExpired(t.Context(), 10); n != 0 || err != nil {
		t.Fatalf("PurgeExpired() = %d, %v; want 0", n, err)
	}
	execute(t, s, claimOn("new"), 2)
}

func open(tb testing.TB, options memory.Options) *memory.Store {
	tb.Helper()
	s, err := memory.New(options)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { s.Close() })
	return s
}

// clock is a fake clock that moves only when advanced.
type clock struct {
	mu  sync.Mutex
	now time.Time
}

func newClock() *clock {
	return &clock{now: time.Date(2026, time.March, 1, 12, 0, 0, 0, time.UTC)}
}

func (c *clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *clock) Advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}
