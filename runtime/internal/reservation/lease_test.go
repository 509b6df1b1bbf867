package reservation_test

import (
	"testing"
	"time"

	"github.com/onceberg/onceberg/store"
)

func TestRenewalHoldsTheKeyAcrossAShortOutage(t *testing.T) {
	onNode(t, func(t *testing.T, n *node) {
		key := n.hold()
		key.StartRenewal(lease)
		for second := range 100 {
			n.failsRenewal.Store(second < 10)
			advance(time.Second)
			n.wantState("held")
		}
		if key.StopRenewal() {
			t.Error("StopRenewal reported a lost lease, want it still held")
		}
		advance(lease)
		n.wantState("expired")
	})
}

func TestRenewalDetectsTakeover(t *testing.T) {
	onNode(t, func(t *testing.T, n *node) {
		key := n.hold()
		n.failsRenewal.Store(true)
		key.StartRenewal(lease)
		advance(lease)
		n.hold()
		n.failsRenewal.Store(false)
		advance(lease / 2)
		if !key.StopRenewal() {
			t.Error("StopRenewal reported a held lease, want it lost")
		}
		wantError(t, key.Finalize(t.Context(), created), store.ErrLeaseLost)
	})
}

func TestNextPassResumesKeptKey(t *testing.T) {
	onNode(t, func(t *testing.T, n *node) {
		kept := n.hold().Keep(t.Context())
		advance(3 * lease)
		n.wantState("held")
		if !kept.IsWaiting() {
			t.Error("IsWaiting = false, want true")
		}
		next := n.newKey()
		if got := n.reserve(next, kept); !got.Acquired || got.TakenOver || !next.IsKept() {
			t.Fatalf("Reserve = %+v, IsKept = %v, want the same reservation", got, next.IsKept())
		}
		if kept.IsWaiting() || n.reserve(n.newKey(), kept).Acquired {
			t.Error("kept reservation can be resumed twice, want only once")
		}
		kept.Release()
		n.wantState("held")
	})
}

func TestKeptKeyIsReleasedWithoutNextPass(t *testing.T) {
	onNode(t, func(t *testing.T, n *node) {
		n.hold().Keep(t.Context()).Release()
		n.wantState("absent")
	})
}
