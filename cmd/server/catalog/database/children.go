package database

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// minBatch is the smallest number of names that a query of Children reads.
const minBatch = 16

// Children returns the sorted last levels of the namespaces directly below a parent. A child that was
// never created is included if it has descendants. Children returns up to limit names that are greater
// than after. A limit of 0 means all. An empty parent is the root.
//
// The cost does not depend on the number of descendants, because each query continues in the index
// behind the descendants of the last child.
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

// addLateChildren adds the children that are less than last, but follow it in the index. For
// example, the descendants of "a" follow "a\tb", because a tab is less than the separator.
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
