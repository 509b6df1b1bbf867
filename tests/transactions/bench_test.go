package transactions_test

import (
	"context"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/uptrace/bun"
)

// BenchmarkStatement reports the median cost of a step behind the guard, and its ratio to the same
// step in a plain bun transaction. docs/server/performance.md shows how to run it on a release.
func BenchmarkStatement(b *testing.B) {
	update := func(ctx context.Context, s session) error {
		_, err := s.(bunSession).db.ExecContext(ctx, "UPDATE items SET id = 0 WHERE id = 0")
		return err
	}
	steps := []struct {
		name string
		run  func(context.Context, session) error
	}{
		{"write", update},
		{"read", func(ctx context.Context, s session) error {
			return s.(bunSession).db.NewSelect().Table("notes").Scan(ctx, new([]int))
		}},
		{"RunInTx", func(ctx context.Context, s session) error { return s.transact(ctx, false, update) }},
	}
	for _, on := range []target{{postgres, bunDB}, {postgres, bunJoin}, {sqlite, bunDB}} {
		s := newServer(b, on)
		for _, step := range steps {
			b.Run(on.String()+"/"+step.name, func(b *testing.B) {
				var plain, guarded timings
				for b.Loop() {
					err := s.db.RunInTx(b.Context(), nil, func(ctx context.Context, tx bun.Tx) error {
						return plain.measure(func() error { return step.run(ctx, bunSession{tx}) })
					})
					status := s.post(b.Context(), false, func(ctx context.Context) error {
						return guarded.measure(func() error { return step.run(ctx, s.guarded(ctx)) })
					})
					if err != nil || status != http.StatusNoContent {
						b.Fatalf("got error %v and status %d, want 204", err, status)
					}
				}
				b.ReportMetric(guarded.median(), "ns/op")
				b.ReportMetric(guarded.median()/plain.median(), "guard/plain")
			})
		}
	}
}

type timings []time.Duration

func (all *timings) measure(run func() error) error {
	for range 50 {
		start := time.Now()
		if err := run(); err != nil {
			return err
		}
		*all = append(*all, time.Since(start))
	}
	return nil
}

func (all *timings) median() float64 {
	slices.Sort(*all)
	return float64((*all)[len(*all)/2])
}
