package database

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// minBatch is the minimum number of names that Children reads per query.
const minBatch = 16

// Children returns the last level of each direct child of parent, sorted. A child that was never
// created is included if it has descendants. It returns up to limit names greater than after; a
// limit of 0 means no limit. An empty parent is the root.
//
// The cost doesn't depend on the number of descendants, because each query seeks past the
// descendants of the last child it saw.
func (r *Reader) Children(ctx context.Context, parent []string, after string, limit int) ([]string, error) {
	children := map[string]bool{}
	from, batch := after, 4*minBatch
	for {
		if limit > 0 {
			batch = min(batch, limit-len(children)+minBatch)
		}
		names, err := r.namesFrom(ctx, parent, from, batch)
		if err != nil {
			return nil, err
		}
		known, last, nested := len(children), "", false
		for _, name := range names {
			if last, _, nested = strings.Cut(name, separator); last > after {
				children[last] = true
			}
		}
		if len(names) < batch {
			break
		}
		if limit > 0 && len(children) >= limit {
			if err := r.addLateChildren(ctx, children, parent, after, last); err != nil {
				return nil, err
			}
			break
		}
		from, batch = last, max(minBatch, 8*(len(children)-known))
		if nested {
			from += nextSeparator
		}
	}
	sorted := slices.Sorted(maps.Keys(children))
	if limit > 0 {
		sorted = sorted[:min(limit, len(sorted))]
	}
	return sorted, nil
}

// addLateChildren adds the children that sort before last but whose rows follow it in the index.
// For example, the descendants of "a" follow "a\tb", because a tab sorts before the separator.
func (r *Reader) addLateChildren(ctx context.Context, children map[string]bool, parent []string, after, last string) error {
	for i := range len(last) {
		if child := last[:i]; last[i] < separator[0] && child > after && !children[child] {
			exists, err := r.HasDescendants(ctx, append(slices.Clone(parent), child))
			if err != nil {
				return err
			}
			if exists {
				children[child] = true
			}
		}
	}
	return nil
}
