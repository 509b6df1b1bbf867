package outside

import (
	"context"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/snapshots"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// maxLists is the maximum number of manifest lists searched in one batch.
const maxLists = 256

// HistoryFinder searches all snapshots of a table. Unlike a Finder, it has no time limit, and fails
// if a manifest is missing. It caches its results, so a second search reads only new manifests.
type HistoryFinder struct{ finder *Finder }

// NewHistoryFinder returns a HistoryFinder.
func NewHistoryFinder() HistoryFinder {
	f := NewFinder()
	f.exhaustive = true
	return HistoryFinder{f}
}

// Find returns an uncovered file from any snapshot, including statistics files. An empty result
// with a nil error proves that there is none.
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
	// Search the newest snapshot on its own first, since it has most of the table's files.
	for count := 1; len(lists) > 0; count = min(maxLists, len(lists)) {
		found, err := h.finder.newSearch(scope).inLists(ctx, lists[:count])
		if found != "" || err != nil {
			return found, err
		}
		lists = lists[count:]
	}
	return "", incomplete
}
