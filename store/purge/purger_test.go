package purge_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/purge"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// expiringStore is a fake store with a given number of expired records.
type expiringStore struct {
	store.Store
	records int
	took    time.Duration
	err     error
	heals   time.Duration // PurgeExpired succeeds this long after the first call; 0 means never
	calls   []time.Time
}

func (e *expiringStore) PurgeExpired(ctx context.Context, limit int) (int, error) {
	e.calls = append(e.calls, time.Now())
	if e.err != nil && (e.heals == 0 || time.Since(e.calls[0]) < e.heals) {
		return 0, e.err
	}
	select {
	case <-time.After(e.took):
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	n := min(limit, e.records)
	e.records -= n
	return n, nil
}

const interval = 5 * time.Minute

// run starts a purger, calls during, and then stops the purger.
func run(t *testing.T, s store.Store, options purge.Options, during func(start time.Time)) {
	t.Helper()
	options.Logger = slog.New(slog.DiscardHandler)
	synctest.Test(t, func(t *testing.T) {
		p, err := purge.New(s, interval, options)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		start := time.Now()
		go func() {
			defer close(done)
			p.Run(ctx)
		}()
		during(start)
		cancel()
		<-done
	})
}

func TestRoundDeletesAllExpired(t *testing.T) {
	t.Parallel()
	s := &expiringStore{records: 1234, took: 100 * time.Millisecond}
	var purged []int
	run(t, s, purge.Options{OnPurged: func(n int) { purged = append(purged, n) }}, func(time.Time) {
		time.Sleep(interval + time.Second) //nolint:forbidigo // synctest's time
	})
	if s.records != 0 || !slices.Equal(purged[:3], []int{500, 500, 234}) {
		t.Errorf("%d records remain after batches of %v, want 0 after [500 500 234]", s.records, purged)
	}
	for i := 1; i < 3; i++ {
		if gap := s.calls[i].Sub(s.calls[i-1]); gap < 2*s.took {
			t.Errorf("batch %d began %v after the previous one, want a pause as long as a batch", i, gap)
		}
	}
}

func TestInterval(t *testing.T) {
	t.Parallel()
	s := &expiringStore{}
	var begin time.Time
	run(t, s, purge.Options{}, func(start time.Time) {
		begin = start
		time.Sleep(100 * interval) //nolint:forbidigo // synctest's time
	})
	if first := s.calls[0].Sub(begin); first > interval {
		t.Errorf("the first round began after %v, want at most %v", first, interval)
	}
	distances := map[time.Duration]bool{}
	for i := 1; i < len(s.calls); i++ {
		gap := s.calls[i].Sub(s.calls[i-1])
		distances[gap] = true
		if gap < interval*9/10 || gap > interval*11/10 {
			t.Errorf("round %d began %v after the previous one, want %v ± 10%%", i, gap, interval)
		}
	}
	if len(s.calls) < 90 || len(distances) < 10 {
		t.Errorf("got %d rounds with %d distinct intervals, want at least 90 and 10", len(s.calls), len(distances))
	}
}

func TestContinuesAfterFailure(t *testing.T) {
	t.Parallel()
	failure := errors.New("the database is unavailable")
	s := &expiringStore{records: 10, err: failure, heals: 3 * interval}
	var failures []error
	run(t, s, purge.Options{OnError: func(err error) { failures = append(failures, err) }}, func(time.Time) {
		time.Sleep(6 * interval) //nolint:forbidigo // synctest's time
	})
	if len(failures) < 2 || !errors.Is(failures[0], failure) {
		t.Errorf("OnError received %v, want %v at least twice", failures, failure)
	}
	if s.records != 0 {
		t.Errorf("%d records remain, want 0", s.records)
	}
}

func TestStopsWhenStoreIsClosed(t *testing.T) {
	t.Parallel()
	s := &expiringStore{err: store.ErrClosed}
	run(t, s, purge.Options{OnError: func(err error) { t.Errorf("unexpected call to OnError: %v", err) }}, func(time.Time) {
		time.Sleep(10 * interval) //nolint:forbidigo // synctest's time
	})
	if len(s.calls) != 1 {
		t.Errorf("PurgeExpired() was called %d times on a closed store, want 1", len(s.calls))
	}
}

// A cancelled context ends a running batch without an error.
func TestCancelDuringBatch(t *testing.T) {
	t.Parallel()
	s := &expiringStore{records: 10, took: time.Hour}
	run(t, s, purge.Options{OnError: func(err error) { t.Errorf("unexpected call to OnError: %v", err) }}, func(time.Time) {
		time.Sleep(interval + time.Second) //nolint:forbidigo // synctest's time
	})
	if len(s.calls) != 1 || s.records != 10 {
		t.Errorf("got %d PurgeExpired calls with %d records left, want 1 and 10", len(s.calls), s.records)
	}
}

func TestInvalidInterval(t *testing.T) {
	t.Parallel()
	for _, d := range []time.Duration{0, -time.Second} {
		if _, err := purge.New(&expiringStore{}, d, purge.Options{}); err == nil {
			t.Errorf("New() with interval %v succeeded, want an error", d)
		}
	}
}
