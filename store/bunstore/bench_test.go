package bunstore_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// clients is the number of concurrent requests.
const clients = 16

// openDurable opens a store whose database flushes every commit to disk.
func (d database) openDurable(b *testing.B) *sqlstore.Store {
	b.Helper()
	s, err := sqlstore.Open(b.Context(), d.newDSN(b), sqlstore.Options{
		MaxPoolSize: clients,
		Logger:      slog.New(slog.DiscardHandler),
	})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { s.Close() })
	mustMigrate(b, s)
	return s
}

// inParallel runs operation n times in total, spread over one goroutine per client.
func inParallel(b *testing.B, n int, operation func(context.Context) error) {
	b.Helper()
	var next atomic.Int64
	var group sync.WaitGroup
	for range clients {
		group.Go(func() {
			for next.Add(1) <= int64(n) {
				if err := operation(b.Context()); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
}

func benchmarkOnEach(b *testing.B, prepare func(*testing.B, *sqlstore.Store) func(context.Context) error) {
	for _, d := range databases {
		b.Run(d.name, func(b *testing.B) {
			s := d.openDurable(b)
			operation := prepare(b, s)
			b.ResetTimer()
			inParallel(b, b.N, operation)
		})
	}
}

func BenchmarkReserveFinalize(b *testing.B) {
	benchmarkOnEach(b, func(_ *testing.B, s *sqlstore.Store) func(context.Context) error {
		return func(ctx context.Context) error {
			claim := newClaim()
			if err := reserve(ctx, s, claim); err != nil {
				return err
			}
			return s.Finalize(ctx, claim.Key, claim.Token, successOutcome(), claim.Retain)
		}
	})
}

func BenchmarkTransact(b *testing.B) {
	benchmarkOnEach(b, func(_ *testing.B, s *sqlstore.Store) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := s.Transact(ctx, newClaim(), emptyMutation)
			return err
		}
	})
}

// BenchmarkReplay reserves keys that have an outcome. With Claim.Retry the store reads
// first; without it, it tries the insert first.
func BenchmarkReplay(b *testing.B) {
	for name, retry := range map[string]bool{"insert first": false, "read first": true} {
		b.Run(name, func(b *testing.B) {
			benchmarkOnEach(b, func(b *testing.B, s *sqlstore.Store) func(context.Context) error {
				claims := storeOutcomes(b, s, retry)
				return func(ctx context.Context) error { return replay(ctx, s, claims) }
			})
		})
	}
}

func reserve(ctx context.Context, s *sqlstore.Store, claim store.Claim) error {
	got, err := s.Reserve(ctx, claim)
	if err == nil && !got.Acquired {
		err = errors.New("a fresh key is held")
	}
	return err
}

// storeOutcomes stores finalized records and returns their claims.
func storeOutcomes(b *testing.B, s *sqlstore.Store, retry bool) []store.Claim {
	b.Helper()
	claims := make([]store.Claim, 1000)
	for i := range claims {
		claims[i] = newClaim()
		if _, err := s.Transact(b.Context(), claims[i], emptyMutation); err != nil {
			b.Fatal(err)
		}
		claims[i].Retry = retry
	}
	return claims
}

// replay reserves the key of a random claim, and returns an error unless it gets the stored record.
func replay(ctx context.Context, s *sqlstore.Store, claims []store.Claim) error {
	claim := claims[rand.N(len(claims))]
	got, err := s.Reserve(ctx, newAttempt(claim))
	if err == nil && (got.Existing == nil || got.Existing.Token != claim.Token) {
		err = fmt.Errorf("not a replay: %+v", got)
	}
	return err
}
