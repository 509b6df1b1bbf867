package reservation_test

import (
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/store"
)

func isDone(running reservation.Duplicate) bool {
	select {
	case <-running.Done():
		return true
	default:
		return false
	}
}

func wantShared(t *testing.T, running reservation.Duplicate, want *store.Outcome) {
	t.Helper()
	if !isDone(running) {
		t.Fatal("duplicate is still waiting, want it to be done")
	}
	if got := running.Outcome(); got != want {
		t.Errorf("duplicate's Outcome = %v, want %v", got, want)
	}
}

func TestDuplicatesWaitForTheFirstRequest(t *testing.T) {
	onNode(t, func(t *testing.T, n *node) {
		for _, result := range []*store.Outcome{nil, created} {
			first, second := n.newKey(), n.newKey()
			if _, isFirst := first.Join(); !isFirst {
				t.Fatal("Join reported a duplicate with no other request running, want the first request")
			}
			running, isFirst := second.Join()
			second.Share(created)
			if isFirst || isDone(running) {
				t.Fatal("second Join is not waiting, want it to wait for the first request")
			}
			first.Share(result)
			first.Share(nil)
			wantShared(t, running, result)
		}
	})
}

func TestDuplicateRequiresSameKeyRequestAndPrincipal(t *testing.T) {
	var keys reservation.Keys
	for _, claim := range []store.Claim{
		{Key: "a"},
		{Key: "b"},
		{Key: "a", Binding: store.Binding{Request: store.Hash{1}}},
		{Key: "a", Binding: store.Binding{Principal: store.Hash{1}}},
	} {
		key := keys.New(claim, nil)
		if _, isFirst := key.Join(); !isFirst {
			t.Errorf("Join treated %+v as a duplicate, want a separate request", claim)
		}
	}
}
