package reservation_test

import (
	"context"
	"testing"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/store"
)

// ending is a call that ends an attempt, along with the resulting state.
type ending struct {
	name, state string
	call        func(context.Context, *reservation.Key) error
}

func forEachEnding(t *testing.T, test func(*testing.T, *node, ending)) {
	for _, end := range []ending{
		{"Finalize", "final", func(ctx context.Context, k *reservation.Key) error { return k.Finalize(ctx, created) }},
		{"Release", "absent", func(ctx context.Context, k *reservation.Key) error { return k.Release(ctx) }},
		{"Expire", "expired", func(ctx context.Context, k *reservation.Key) error { return k.Expire(ctx, "first", 0) }},
		{"Expire with a new audit", "expired", func(ctx context.Context, k *reservation.Key) error { return k.Expire(ctx, "new", 0) }},
	} {
		t.Run(end.name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *node) { test(t, n, end) })
		})
	}
}

func TestOnlyOneAttemptHoldsAKey(t *testing.T) {
	onNode(t, func(t *testing.T, n *node) {
		n.wantState("absent")
		first := n.hold()
		n.wantState("held")
		if got := n.reserve(n.newKey(), nil); got.Acquired || got.Existing.Token != first.Claim.Token {
			t.Errorf("Reserve = %+v, want the record of the first attempt", got)
		}
	})
}

func TestAttemptEndsAfterClientDisconnects(t *testing.T) {
	forEachEnding(t, func(t *testing.T, n *node, end ending) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		key := n.newKey()
		_, err := key.Reserve(ctx, nil)
		wantError(t, err, nil)
		key.StartRenewal(lease)
		wantError(t, end.call(ctx, key), nil)
		n.wantState(end.state)
		advance(lease) // A renewal that still ran would revive an expired key.
		n.wantState(end.state)
	})
}

func TestRetriesGetOutcomeUntilRecordExpires(t *testing.T) {
	onNode(t, func(t *testing.T, n *node) {
		wantError(t, n.hold().Finalize(t.Context(), created), nil)
		advance(retain - time.Second)
		if got := n.reserve(n.newKey(), nil); got.Acquired || string(got.Existing.Outcome.Payload) != "created" {
			t.Errorf("Reserve = %+v, want the outcome", got)
		}
		advance(time.Second)
		n.wantState("absent")
	})
}

func TestExpireKeepsAuditAndDelaysTakeover(t *testing.T) {
	for _, audit := range []string{"first", "new"} {
		onNode(t, func(t *testing.T, n *node) {
			key := n.newKey()
			key.Claim.NoTakeover = true
			n.reserve(key, nil)
			wantError(t, key.Expire(t.Context(), audit, time.Second), nil)
			n.wantState("held")
			advance(time.Second)
			if got := n.wantState("expired").Audit; got != audit {
				t.Errorf("audit = %q, want %q", got, audit)
			}
			if !n.reserve(n.newKey(), nil).TakenOver {
				t.Error("retry's Reserve has TakenOver = false, want true")
			}
		})
	}
}

func TestLostAttemptCannotChangeRecord(t *testing.T) {
	forEachEnding(t, func(t *testing.T, n *node, end ending) {
		lost := n.hold()
		advance(lease)
		retry := n.hold()
		wantError(t, end.call(t.Context(), lost), store.ErrLeaseLost)
		n.Wait()
		if n.wantState("held").Token != retry.Claim.Token {
			t.Error("record no longer has the retry's token, want the retry to keep the key")
		}
	})
}

func TestReserveAndFinalizeNeedsAFreeKey(t *testing.T) {
	onNode(t, func(t *testing.T, n *node) {
		result := func() *store.Outcome { return created }
		competitor := n.hold()
		wantError(t, n.newKey().ReserveAndFinalize(t.Context(), result), nil)
		n.wantState("held")
		wantError(t, competitor.Release(t.Context()), nil)
		wantError(t, n.newKey().ReserveAndFinalize(t.Context(), result), nil)
		n.wantState("final")
	})
}
