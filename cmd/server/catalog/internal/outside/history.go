package outside

import (
	"context"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/catalog/internal/snapshots"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// maxLists is the largest number of manifest lists that are searched together.
const maxLists = 256

// HistoryFinder searches all snapshots of a table. Unlike a Finder, it has no time limit, and fails if a manifest is missing.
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
	var lists []string
	var incomplete error
	for _, snapshot := range slices.Backward(parts.Snapshots.Items()) {
		list := snapshots.ManifestList(snapshot.Text)
		if list == "" {
			incomplete = fmt.Errorf("snapshot %d has no manifest list: expire it first", snapshot.ID)
			break
		}
		lists = append(lists, list)
	}
	// The newest snapshot is searched alone, because it has most files of the table.
	for count := 1; len(lists) > 0; count = min(maxLists, len(lists)) {
		found, err := h.finder.newSearch(scope).inLists(ctx, lists[:count])
		if found != "" || err != nil {
			return found, err
		}
		lists = lists[count:]
	}
	return "", incomplete
}
