package database_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
)

func createNamespaces(t *testing.T, d *database.DB, names [][]string) {
	write(t, d, func(ctx context.Context, tx *database.Tx) error {
		for _, name := range names {
			if _, err := tx.CreateNamespace(ctx, name, nil); err != nil {
				return err
			}
		}
		return nil
	})
}

// The names contain bytes below and above the separator, and many parents are never created.
func TestChildren(t *testing.T) {
	onEach(t, func(t *testing.T, d *database.DB) {
		random := rand.New(rand.NewPCG(1, 2))
		var names [][]string
		for range 400 {
			name := make([]string, 2+random.IntN(2))
			for i := range name {
				for range 1 + random.IntN(3) {
					name[i] += []string{"a", "\t", " ", "ü"}[random.IntN(4)]
				}
			}
			names = append(names, name)
		}
		createNamespaces(t, d, names)
		for _, parent := range [][]string{nil, {"a"}, {"missing"}} {
			var want []string
			for _, name := range names {
				if slices.Equal(name[:len(parent)], parent) {
					want = append(want, name[len(parent)])
				}
			}
			want = slices.Compact(slices.Sorted(slices.Values(want)))
			for i, after := range append([]string{""}, want...) {
				page, limit := want[i:], []int{1, 3, 20, 1, 0}[i%5]
				if limit > 0 {
					page = page[:min(limit, len(page))]
				}
				if got, err := d.Read().Children(t.Context(), parent, after, limit); err != nil || !slices.Equal(got, page) {
					t.Fatalf("%d children of %q after %q: %q, error %v, want %q", limit, parent, after, got, err, page)
				}
			}
		}
	})
}

// rowCounter counts the rows that queries return.
type rowCounter struct{ rows int64 }

func (*rowCounter) BeforeQuery(ctx context.Context, _ *bun.QueryEvent) context.Context { return ctx }

func (c *rowCounter) AfterQuery(_ context.Context, event *bun.QueryEvent) {
	if event.Result != nil {
		n, _ := event.Result.RowsAffected()
		c.rows += n
	}
}

func TestChildrenSkipsDescendants(t *testing.T) {
	t.Parallel()
	var counter rowCounter
	db := open(t, dsns["sqlite"](t)).WithQueryHook(&counter)
	d, err := database.New(database.Config{DB: db})
	if err != nil || database.Migrate(t.Context(), db) != nil {
		t.Fatal("cannot create the database:", err)
	}
	var names [][]string
	for i := range 5000 {
		names = append(names, []string{fmt.Sprint(i % 10), fmt.Sprint(i)})
	}
	createNamespaces(t, d, names)
	for _, parent := range [][]string{nil, {"1"}} {
		counter.rows = 0
		got, err := d.Read().Children(t.Context(), parent, "", 10)
		if err != nil || len(got) != 10 || counter.rows < 10 || counter.rows > 200 {
			t.Errorf("got %d children of %q after reading %d rows, error %v; want 10 children from 10 to 200 rows",
				len(got), parent, counter.rows, err)
		}
	}
}
