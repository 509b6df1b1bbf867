package memory_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

// TestLimits fills a store to each of its limits. The store must then reject a new key with a
// message that names the limit, and keep all live records. Once records expire it must accept new
// keys again, whether or not PurgeExpired is called.
func TestLimits(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		options    memory.Options
		principals int
		size       int // of each payload
		records    int
		limit      string
	}{
		"entries":                  {memory.Options{MaxEntries: 8}, 4, 0, 8, "MaxEntries limit reached"},
		"bytes":                    {memory.Options{MaxBytes: 800}, 4, 100, 8, "MaxBytes limit reached"},
		"entries of one principal": {memory.Options{MaxEntries: 8}, 1, 0, 4, "half of MaxEntries"},
		"bytes of one principal":   {memory.Options{MaxBytes: 800}, 1, 100, 4, "half of MaxBytes"},
		"a single entry":           {memory.Options{MaxEntries: 1}, 1, 0, 1, "MaxEntries"},
		"a single byte":            {memory.Options{MaxBytes: 1}, 1, 1, 1, "MaxBytes"},
		"the default":              {memory.Options{}, 4, 0, memory.DefaultMaxEntries, "MaxEntries limit reached"},
		"unlimited bytes":          {memory.Options{MaxEntries: 8, MaxBytes: math.MaxInt64}, 1, 100, 4, "half of MaxEntries"},
		"unlimited entries":        {memory.Options{MaxEntries: math.MaxInt, MaxBytes: 800}, 1, 100, 4, "half of MaxBytes"},
		"one payload over all":     {memory.Options{MaxBytes: 10}, 1, 1000, 1, "MaxBytes"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			clock := newClock()
			test.options.Clock = clock.Now
			s := open(t, test.options)
			claim := func(round, i int) store.Claim {
				c := claimOn(fmt.Sprint("round ", round, " key ", i))
				c.Binding.Principal[0] = byte(i % test.principals)
				return c
			}
			for round := range 3 {
				for i := range test.records {
					execute(t, s, claim(round, i), test.size)
				}
				_, err := s.Reserve(t.Context(), claim(round, test.records))
				if !errors.Is(err, store.ErrFull) || !strings.Contains(err.Error(), test.limit) {
					t.Fatalf("Reserve() error = %v, want %v containing %q", err, store.ErrFull, test.limit)
				}
				for i := range test.records {
					if _, err := s.Load(t.Context(), claim(round, i).Key); err != nil {
						t.Fatal(err)
					}
				}
				clock.Advance(claimOn("").Retain)
				if round == 0 {
					if n, err := s.PurgeExpired(t.Context(), test.records+1); n != test.records || err != nil {
						t.Fatalf("PurgeExpired() = %d, %v; want %d", n, err, test.records)
					}
				}
			}
		})
	}
}

// TestPrincipalLimit checks that the store rejects a principal that sends many keys, and
// still accepts keys of another principal.
func TestPrincipalLimit(t *testing.T) {
	t.Parallel()
	s := open(t, memory.Options{MaxEntries: 100})
	refused := 0
	for i := range 1000 {
		_, err := s.Reserve(t.Context(), claimOn(fmt.Sprint("key ", i)))
		if errors.Is(err, store.ErrFull) {
			refused++
		}
	}
	if refused != 950 {
		t.Errorf("Reserve() rejected %d keys, want 950", refused)
	}
	for i := range 50 {
		other := claimOn(fmt.Sprint("other key ", i))
		other.Binding.Principal[0] = 1
		execute(t, s, other, 10)
	}
}

// TestLimitUnderConcurrency executes and releases keys in several goroutines on a store
// that is always nearly full. The store never exceeds its limit, loses no reservation,
// and has the correct counts at the end.
func TestLimitUnderConcurrency(t *testing.T) {
	t.Parallel()
	const entries, workers, each = 50, 8, 500
	clock := newClock()
	s := open(t, memory.Options{MaxEntries: entries, Clock: clock.Now})
	var all sync.WaitGroup
	for worker := range workers {
		all.Go(func() {
			for i := range each {
				claim := claimOn(fmt.Sprint(worker, "-", i))
				claim.Binding.Principal[0] = byte(worker % 4)
				// The workers advance the clock by at most workers*each seconds.
				claim.Lease, claim.Retain = workers*each*time.Second, time.Second
				got, err := s.Reserve(t.Context(), claim)
				if errors.Is(err, store.ErrFull) {
					clock.Advance(claim.Retain)
					continue
				}
				if err != nil || !got.Acquired {
					t.Errorf("Reserve() = %+v, %v; want the key acquired", got, err)
					return
				}
				if n := s.Len(); n > entries {
					t.Errorf("Len() = %d, want at most %d", n, entries)
				}
				if i%5 == 0 {
					err = s.Release(t.Context(), claim.Key, claim.Token)
				} else {
					err = s.Finalize(t.Context(), claim.Key, claim.Token, successOutcome(), claim.Retain)
				}
				if err != nil {
					t.Errorf("Release() or Finalize() = %v, want the reservation to still be held", err)
				}
			}
		})
	}
	all.Wait()
	clock.Advance(time.Hour)
	for i := range entries {
		claim := claimOn(fmt.Sprint("last ", i))
		claim.Binding.Principal[0] = byte(i % 2)
		execute(t, s, claim, 10)
	}
}

// claimOn returns a claim whose token is derived from the key.
func claimOn(key string) store.Claim {
	return store.Claim{Key: key, Token: store.Token("token of " + key), Lease: time.Minute, Retain: time.Hour}
}

func successOutcome() store.Outcome {
	return store.Outcome{Status: 200, Kind: store.KindBody, Payload: []byte("{}")}
}

// execute reserves a key and finalizes it with a payload of the given size.
func execute(tb testing.TB, s *memory.Store, claim store.Claim, size int) {
	tb.Helper()
	if got, err := s.Reserve(context.Background(), claim); err != nil || !got.Acquired {
		tb.Fatalf("Reserve(%s) = %+v, %v; want the key acquired", claim.Key, got, err)
	}
	o := successOutcome()
	o.Payload = make([]byte, size)
	if err := s.Finalize(context.Background(), claim.Key, claim.Token, o, claim.Retain); err != nil {
		tb.Fatalf("Finalize(%s): %v", claim.Key, err)
	}
}
