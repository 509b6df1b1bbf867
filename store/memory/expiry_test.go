package memory_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

// newShuffledStore returns a store whose records expire one second apart. It adds them in random
// order.
func newShuffledStore(tb testing.TB, records int, now *time.Time) *memory.Store {
	tb.Helper()
	s, err := memory.New(memory.Options{MaxEntries: 2 * records, Clock: func() time.Time { return *now }})
	if err != nil {
		tb.Fatal(err)
	}
	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(records) {
		key := strconv.Itoa(i)
		if _, err := s.Reserve(tb.Context(), store.Claim{Key: key, Token: "t", Lease: time.Second, Retain: time.Minute}); err != nil {
			tb.Fatal(err)
		}
		if err := s.Renew(tb.Context(), key, "t", time.Minute+time.Duration(i+1)*time.Second); err != nil {
			tb.Fatal(err)
		}
	}
	*now = now.Add(time.Minute)
	return s
}

func TestPurgeFollowsChangedExpiries(t *testing.T) {
	t.Parallel()
	now := time.Now()
	s := newShuffledStore(t, 300, &now)
	for left := 297; left >= 0; left -= 3 {
		now = now.Add(3 * time.Second)
		if n, err := s.PurgeExpired(t.Context(), 10); n != 3 || err != nil || s.Len() != left {
			t.Fatalf("PurgeExpired() = %d, %v with %d left; want 3 with %d left", n, err, s.Len(), left)
		}
	}
}

func TestPurgeKeepsNewRecordOfExpiredKey(t *testing.T) {
	t.Parallel()
	clock := newClock()
	s := open(t, memory.Options{Clock: clock.Now})
	claim := claimOn("key")
	execute(t, s, claim, 2)
	clock.Advance(claim.Retain)
	claim.Token = store.NewToken()
	execute(t, s, claim, 2)

	if _, err := s.PurgeExpired(t.Context(), 10); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Load(t.Context(), claim.Key); err != nil {
		t.Errorf("Load() error = %v, want the new record", err)
	}
}

func TestRepeatedReserveRestartsExpiredLease(t *testing.T) {
	t.Parallel()
	clock := newClock()
	s := open(t, memory.Options{Clock: clock.Now})
	claim := claimOn("key")
	if _, err := s.Reserve(t.Context(), claim); err != nil {
		t.Fatal(err)
	}
	clock.Advance(claim.Lease)
	if got, err := s.Reserve(t.Context(), claim); err != nil || !got.Acquired {
		t.Fatalf("repeated Reserve() = %+v, %v; want the key acquired", got, err)
	}

	claim.Token = store.NewToken()
	if got, err := s.Reserve(t.Context(), claim); err != nil || got.Acquired {
		t.Errorf("Reserve() with another token = %+v, %v; want the existing record", got, err)
	}
}

// BenchmarkPurge shows that the cost of purging a record hardly depends on the size of the store.
func BenchmarkPurge(b *testing.B) {
	for _, records := range []int{4000, 40000} {
		b.Run(fmt.Sprint(records), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				now := time.Now()
				s := newShuffledStore(b, records, &now)
				now = now.Add(24 * time.Hour)
				b.StartTimer()
				for s.Len() > 0 {
					if _, err := s.PurgeExpired(b.Context(), 500); err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*records), "ns/record")
		})
	}
}
