package outside

import (
	"context"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// HistoryFinder searches all snapshots of a table. Unlike a Finder, it has no time limit, and fails if it cannot read a manifest.
// It remembers its results, so a second search reads only new manifests.
type HistoryFinder struct{ finder *Finder }

// NewHistoryFinder returns a HistoryFinder.
func NewHistoryFinder() HistoryFinder {
	f := NewFinder()
	f.exhaustive = true
	return HistoryFinder{f}
}

// Find returns an uncovered file of any snapshot, including statistics. An empty text proves that there is no such file.
func (h HistoryFinder) Find(ctx context.Context, t *tables.Table, scope Scope) (string, error) {
	parts, err := t.Parts()
	if err != nil {
		return "", err
	}
	for _, file := range parts.StatisticsFiles() {
		if scope.Place(file) == Uncovered {
			return file, nil
		}
	}
	for _, snapshot := range slices.Backward(parts.Snapshots.Items()) {
		list := manifestList(snapshot.Text)
		if list == "" {
			return "", fmt.Errorf("snapshot %d has no manifest list: expire it first", snapshot.ID)
		}
		found, err := h.finder.remember(scope, list, func() (string, error) { return h.finder.searchList(ctx, scope, list) })
		if err != nil {
			return "", fmt.Errorf("snapshot %d: %w", snapshot.ID, err)
		}
		if found != "" {
			return found, nil
		}
	}
	return "", nil
}
