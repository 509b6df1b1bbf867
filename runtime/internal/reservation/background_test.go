package reservation_test

import (
	"testing"
	"time"

	"github.com/onceberg/onceberg/store"
)

func TestFailedWriteIsRetried(t *testing.T) {
	forEachEnding(t, func(t *testing.T, n *node, end ending) {
		n.failsEnding.Store(true)
		n.failsRenewal.Store(true)
		wantError(t, end.call(t.Context(), n.hold()), errOutage)
		advance(lease / 4)
		n.wantState("held")
		n.failsEnding.Store(false)
		n.failsRenewal.Store(false)
		advance(lease / 4)
		n.wantState(end.state)
	})
}

func TestPendingOutcomeHoldsKeyAndBlocksDuplicates(t *testing.T) {
	for name, c := range map[string]struct {
		then func(*node)
		want *store.Outcome
	}{
		"until the store works":   {func(n *node) { n.failsEnding.Store(false) }, created},
		"until the lifetime ends": {func(*node) { advance(lifetime) }, nil},
		"until the node stops":    {func(n *node) { n.stop() }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *node) {
				key := n.hold()
				key.Join()
				running, _ := n.newKey().Join()
				n.failsEnding.Store(true)
				wantError(t, key.Finalize(t.Context(), created), errOutage)
				key.Share(nil)
				advance(3 * lease)
				n.wantState("held")
				if isDone(running) {
					t.Fatal("duplicate stopped waiting, want it to wait until the outcome is stored")
				}
				c.then(n)
				advance(lease)
				wantShared(t, running, c.want)
			})
		})
	}
}

func TestReleaseInBackground(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*node)
		want   string
	}{
		"frees a new key":                  {func(*node) {}, "absent"},
		"spares the key of a rival":        {func(n *node) { n.hold() }, "held"},
		"keeps the sign of a lost attempt": {func(n *node) { n.hold().Expire(n.ctx, "first", 0) }, "expired"},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(_ *testing.T, n *node) {
				c.before(n)
				key := n.newKey()
				n.reserve(key, nil)
				key.ReleaseInBackground(time.Second)
				advance(time.Second / 2)
				n.wantState("held")
				advance(time.Second)
				n.wantState(c.want)
			})
		})
	}
}
