package memory_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

// TestModel makes the same random calls on a small store and on a simple model of it. There
// are few keys and principals, so that requests collide, leases and records expire, and
// limits are reached. Old tokens are used again, as by attempts that lost their lease.
func TestModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		m := newMachine(t)
		t.Repeat(map[string]func(*rapid.T){
			"":         m.checkInvariants,
			"reserve":  m.reserve,
			"load":     m.load,
			"finalize": m.finalize,
			"release":  m.release,
			"renew":    m.renew,
			"purge":    m.purge,
			"advance":  m.advance,
		})
	})
}

// modelRecord is a record of the model.
type modelRecord struct {
	token   store.Token
	binding store.Binding
	retain  time.Duration
	status  int // 0 while reserved
	lease   time.Time
	created time.Time
	expires time.Time
}

// machine drives a store and compares it with a model, which consists of capacity and records.
type machine struct {
	store    *memory.Store
	clock    *clock
	capacity int
	records  map[string]*modelRecord
	tokens   []store.Token
}

func newMachine(t *rapid.T) *machine {
	m := &machine{
		clock:    newClock(),
		capacity: rapid.IntRange(1, 5).Draw(t, "capacity"),
		records:  map[string]*modelRecord{},
		tokens:   []store.Token{store.NewToken()},
	}
	s, err := memory.New(memory.Options{MaxEntries: m.capacity, Clock: m.clock.Now})
	if err != nil {
		t.Fatal(err)
	}
	m.store = s
	return m
}

// step advances the clock slightly, so that no two records expire at the same time and the deletion
// order is deterministic.
func (m *machine) step() time.Time {
	m.clock.Advance(time.Microsecond)
	return m.clock.Now()
}

func drawKey(t *rapid.T) string {
	return fmt.Sprintf("key-%d", rapid.IntRange(0, 4).Draw(t, "key"))
}

func drawSeconds(t *rapid.T, label string) time.Duration {
	return time.Duration(rapid.IntRange(0, 10).Draw(t, label)) * time.Second
}

// drawToken returns the token that holds the key, or any token that was used before.
func (m *machine) drawToken(t *rapid.T, key string) store.Token {
	if r := m.records[key]; r != nil && rapid.Bool().Draw(t, "holder") {
		return r.token
	}
	return rapid.SampledFrom(m.tokens).Draw(t, "token")
}

func (m *machine) reserve(t *rapid.T) {
	now := m.step()
	claim := store.Claim{
		Key:    drawKey(t),
		Token:  store.NewToken(),
		Lease:  drawSeconds(t, "lease"),
		Retain: drawSeconds(t, "retain"),
	}
	claim.Binding.Request[0] = rapid.Byte().Draw(t, "binding") % 2
	claim.Binding.Principal[0] = rapid.Byte().Draw(t, "principal") % 2
	m.tokens = append(m.tokens, claim.Token)
	got, err := m.store.Reserve(context.Background(), claim)

	r := m.liveRecord(claim.Key, now)
	switch {
	case r != nil && r.leaseExpired(now) && r.binding.Same(claim.Binding):
		r.token, r.retain = claim.Token, claim.Retain
		r.startLease(now, claim.Lease)
		m.wantReservation(t, got, err, store.Reservation{Acquired: true, TakenOver: true})
	case r != nil:
		m.wantReservation(t, got, err, store.Reservation{})
		m.wantRecord(t, claim.Key, got.Existing)
	case !m.makeSpace(claim, now):
		if !errors.Is(err, store.ErrFull) {
			t.Fatalf("Reserve() on a full store = %+v, %v; want ErrFull", got, err)
		}
	default:
		r := &modelRecord{token: claim.Token, binding: claim.Binding, retain: claim.Retain, created: now}
		r.startLease(now, claim.Lease)
		m.records[claim.Key] = r
		m.wantReservation(t, got, err, store.Reservation{Acquired: true})
	}
}

// makeSpace deletes the expired record for claim's key from the model, and all expired records if a
// limit is reached. It reports whether the store can then accept the claim.
func (m *machine) makeSpace(claim store.Claim, now time.Time) bool {
	delete(m.records, claim.Key)
	if m.isFull(claim.Binding.Principal) {
		maps.DeleteFunc(m.records, func(_ string, r *modelRecord) bool { return r.expired(now) })
	}
	return !m.isFull(claim.Binding.Principal)
}

func (m *machine) isFull(principal store.Hash) bool {
	own := 0
	for _, r := range m.records {
		if r.binding.Principal == principal {
			own++
		}
	}
	return len(m.records) >= m.capacity || 2*own >= m.capacity
}

func (m *machine) nextToExpire() string {
	var next string
	for key, r := range m.records {
		if next == "" || r.expires.Before(m.records[next].expires) {
			next = key
		}
	}
	return next
}

func (m *machine) load(t *rapid.T) {
	now, key := m.step(), drawKey(t)
	record, err := m.store.Load(context.Background(), key)
	if m.liveRecord(key, now) == nil {
		if !errors.Is(err, store.ErrNotFound) {
			t.Fatalf("Load() of a missing key = %+v, %v; want ErrNotFound", record, err)
		}
		return
	}
	if err != nil {
		t.Fatalf("Load: %v", err)
	}
	m.wantRecord(t, key, record)
}

func (m *machine) finalize(t *rapid.T) {
	now, key := m.step(), drawKey(t)
	token, retain := m.drawToken(t, key), drawSeconds(t, "retain")
	outcome := store.Outcome{
		Status: rapid.SampledFrom([]int{200, 409}).Draw(t, "status"),
		Kind:   store.KindBody,
	}
	err := m.store.Finalize(context.Background(), key, token, outcome, retain)

	r := m.records[key]
	holds := r != nil && r.token == token && (r.status == 0 || r.status == outcome.Status)
	m.wantHeld(t, "Finalize", err, holds)
	if holds && r.status == 0 {
		r.status, r.lease, r.expires = outcome.Status, time.Time{}, now.Add(retain)
	}
}

func (m *machine) release(t *rapid.T) {
	m.step()
	key := drawKey(t)
	token := m.drawToken(t, key)
	err := m.store.Release(context.Background(), key, token)
	m.wantHeld(t, "Release", err, m.reservedBy(key, token))
	if err == nil {
		delete(m.records, key)
	}
}

func (m *machine) renew(t *rapid.T) {
	now, key := m.step(), drawKey(t)
	token, lease := m.drawToken(t, key), drawSeconds(t, "lease")
	err := m.store.Renew(context.Background(), key, token, lease)
	m.wantHeld(t, "Renew", err, m.reservedBy(key, token))
	if err == nil {
		m.records[key].startLease(now, lease)
	}
}

func (m *machine) purge(t *rapid.T) {
	now := m.step()
	limit := rapid.IntRange(0, 3).Draw(t, "limit")
	got, err := m.store.PurgeExpired(context.Background(), limit)
	want := 0
	for want < limit && len(m.records) > 0 && m.records[m.nextToExpire()].expired(now) {
		delete(m.records, m.nextToExpire())
		want++
	}
	if got != want || err != nil {
		t.Fatalf("PurgeExpired(%d) = %d, %v; want %d", limit, got, err, want)
	}
}

func (m *machine) advance(t *rapid.T) { m.clock.Advance(drawSeconds(t, "advance")) }

func (m *machine) checkInvariants(t *rapid.T) {
	if got := m.store.Len(); got != len(m.records) || got > m.capacity {
		t.Fatalf("Len() = %d, want %d and at most %d", got, len(m.records), m.capacity)
	}
}

func (r *modelRecord) startLease(now time.Time, lease time.Duration) {
	r.lease = now.Add(lease)
	r.expires = now.Add(max(lease, r.retain))
}

func (r *modelRecord) expired(now time.Time) bool { return !r.expires.After(now) }

func (r *modelRecord) leaseExpired(now time.Time) bool { return r.status == 0 && !r.lease.After(now) }

func (m *machine) liveRecord(key string, now time.Time) *modelRecord {
	if r := m.records[key]; r != nil && !r.expired(now) {
		return r
	}
	return nil
}

func (m *machine) reservedBy(key string, token store.Token) bool {
	r := m.records[key]
	return r != nil && r.status == 0 && r.token == token
}

func (m *machine) wantReservation(t *rapid.T, got store.Reservation, err error, want store.Reservation) {
	if err != nil || got.Acquired != want.Acquired || got.TakenOver != want.TakenOver {
		t.Fatalf("Reserve() = %+v, %v; want %+v", got, err, want)
	}
}

// wantHeld checks the error of a call with a token. holds is true if the token holds the key.
func (m *machine) wantHeld(t *rapid.T, call string, err error, holds bool) {
	if holds && err != nil || !holds && !errors.Is(err, store.ErrLeaseLost) {
		t.Fatalf("%s = %v; want nil if the token holds the key (%t), else ErrLeaseLost", call, err, holds)
	}
}

// wantRecord checks that the store's record matches the model's.
func (m *machine) wantRecord(t *rapid.T, key string, record *store.Record) {
	got := modelRecord{
		token: record.Token, binding: record.Binding,
		lease: record.LeaseExpiresAt, created: record.CreatedAt, expires: record.ExpiresAt,
	}
	if record.Final() {
		got.status = record.Outcome.Status
	}
	want := *m.records[key]
	want.retain = 0
	if got != want {
		t.Fatalf("record for %s = %+v, want %+v", key, got, want)
	}
}
