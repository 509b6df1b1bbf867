package reservation_test

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

const (
	keyText  = "01900000-0000-7000-8000-000000000001"
	lease    = 20 * time.Second
	lifetime = 5 * time.Minute
	retain   = time.Hour
)

var (
	errOutage = errors.New("the store is unavailable")
	created   = &store.Outcome{Status: 201, Kind: store.KindBody, Payload: []byte("created")}
)

// node simulates a process with an in-memory store whose writes can fail.
type node struct {
	store.Store
	sync.WaitGroup
	t    *testing.T
	keys *reservation.Keys
	ctx  context.Context
	stop context.CancelFunc

	failsEnding, failsRenewal atomic.Bool
}

// onNode runs a test with a fake clock.
func onNode(t *testing.T, test func(*testing.T, *node)) {
	synctest.Test(t, func(t *testing.T) {
		records, err := memory.New(memory.Options{})
		wantError(t, err, nil)
		defer records.Close()
		n := &node{Store: records, t: t}
		n.keys = &reservation.Keys{Store: n, Lifetime: lifetime, Background: n}
		n.ctx, n.stop = context.WithCancel(t.Context())
		defer n.Wait()
		defer n.stop()
		test(t, n)
	})
}

func (n *node) Context() context.Context { return n.ctx }
func (n *node) Logger() *slog.Logger     { return slog.New(slog.DiscardHandler) }

func (n *node) Finalize(ctx context.Context, key string, token store.Token, o store.Outcome, d time.Duration) error {
	if n.failsEnding.Load() {
		return errOutage
	}
	return n.Store.Finalize(ctx, key, token, o, d)
}

func (n *node) Release(ctx context.Context, key string, token store.Token) error {
	if n.failsEnding.Load() {
		return errOutage
	}
	return n.Store.Release(ctx, key, token)
}

func (n *node) Renew(ctx context.Context, key string, token store.Token, d time.Duration) error {
	if n.failsRenewal.Load() {
		return errOutage
	}
	return n.Store.Renew(ctx, key, token, d)
}

// newKey returns the key for another attempt of the same request.
func (n *node) newKey() *reservation.Key {
	key := n.keys.New(store.Claim{Key: keyText, Lease: lease, Retain: retain, Audit: "first"}, n)
	return &key
}

func (n *node) reserve(key *reservation.Key, kept *reservation.Kept) store.Reservation {
	n.t.Helper()
	reserved, err := key.Reserve(n.t.Context(), kept)
	wantError(n.t, err, nil)
	return reserved
}

func (n *node) hold() *reservation.Key {
	n.t.Helper()
	key := n.newKey()
	if !n.reserve(key, nil).Acquired {
		n.t.Fatal("Reserve did not acquire the key, want it to be free")
	}
	return key
}

// wantState checks that the record is in the named state from the package comment, and returns it.
func (n *node) wantState(want string) *store.Record {
	n.t.Helper()
	record, err := n.keys.Load(n.t.Context(), keyText)
	wantError(n.t, err, nil)
	got := "held"
	switch {
	case record == nil:
		got = "absent"
	case record.Final():
		got = "final"
	case record.LeaseExpired:
		got = "expired"
	}
	if got != want {
		n.t.Fatalf("the key is %s, want %s", got, want)
	}
	return record
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("error = %v, want %v", got, want)
	}
}

// advance moves the fake clock forward and waits for any work that becomes due.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}
