package storetest

import (
	"crypto/rand"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/store"
)

// wantStoredUnchanged stores an outcome under a new key and checks that it round-trips.
func (t *tester) wantStoredUnchanged(outcome store.Outcome) {
	t.Helper()
	claim := newClaim()
	t.acquire(claim)
	t.finalize(claim, outcome)
	t.wantFinal(claim, outcome)
}

// payloads returns payloads that a text column would corrupt, plus a large one.
func (t *tester) payloads() map[string][]byte {
	everyByte := make([]byte, 256)
	for i := range everyByte {
		everyByte[i] = byte(i)
	}
	size := 16 << 20
	if testing.Short() {
		size = 1 << 20
	}
	if t.MaxPayload > 0 {
		size = min(size, t.MaxPayload)
	}
	large := make([]byte, size)
	rand.Read(large) // random bytes do not compress
	return map[string][]byte{
		"nil": nil, "empty": {}, "every byte": everyByte, "invalid UTF-8": []byte("caf\xe9 \xff\xfe \xed\xa0\x80"), "large": large,
	}
}

var contentTests = []test{
	{"bodies", func(t *tester) {
		for name, body := range t.payloads() {
			t.Log(name)
			outcome := successOutcome()
			outcome.Payload = body
			t.wantStoredUnchanged(outcome)
		}
	}},
	{"kinds and statuses", func(t *tester) {
		for _, kind := range []store.Kind{store.KindBody, store.KindZstd, store.KindSummary, store.KindSealed} {
			outcome := successOutcome()
			outcome.Kind = kind
			t.wantStoredUnchanged(outcome)
		}
		omitted := successOutcome()
		omitted.Kind = store.KindOmitted
		omitted.Payload = nil
		t.wantStoredUnchanged(omitted)
		for _, status := range []int{100, 204, 304, 404, 409, 422, 599} {
			outcome := successOutcome()
			outcome.Status = status
			t.wantStoredUnchanged(outcome)
		}
	}},
	// Spelling matters too: clients look for "ETag", which http.Header would canonicalize to
	// "Etag".
	{"headers", func(t *tester) {
		for _, header := range []http.Header{nil, {}, {
			"ETag":         {`W/"a,b"`},
			"Content-Type": {"application/json; charset=utf-8"},
			"Location":     {"/v1/namespaces/a%1Fb/tables/caf%C3%A9"},
			"x-lower-case": {"one", "two", "one"},
			"X-Empty":      {""},
			"X-Quoted":     {`"' \ {} [] :, ` + "\t" + `äöü 表`},
		}} {
			outcome := successOutcome()
			outcome.Header = header
			t.wantStoredUnchanged(outcome)
		}
	}},
	// The operation contains a deeply nested namespace, whose levels clients separate with 0x1F.
	{"long and special text", func(t *tester) {
		for _, audit := range []string{"", "first line\nsecond line: it's \"quoted\" \\ ünïcode 表\n"} {
			claim := newClaim()
			claim.Audit = audit
			claim.Binding.Operation = strings.Repeat("level's \"name\" 表 \\ %_\x1f", 1+10<<10/28)
			t.acquire(claim)
			t.wantHeld(claim)
			t.finalize(claim, successOutcome())
			t.wantFinal(claim, successOutcome())
		}
	}},
	{"every hash", func(t *tester) {
		for _, b := range []byte{0x00, 0x1f, 0x7f, 0x80, 0xff} {
			claim := newClaim()
			for i := range claim.Binding.Request {
				claim.Binding.Request[i] = b
				claim.Binding.Principal[i] = ^b
			}
			t.acquire(claim)
			if diff := cmp.Diff(claim.Binding, t.existingRecord(newAttempt(claim)).Binding); diff != "" {
				t.Fatalf("binding (-want +got):\n%s", diff)
			}
		}
	}},
	{"the caller can change the header after Finalize", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		outcome := successOutcome()
		t.finalize(claim, outcome)
		outcome.Header["ETag"][0] = `"6"`
		outcome.Header["Location"] = []string{"/elsewhere"}
		delete(outcome.Header, "Content-Type")
		t.wantFinal(claim, successOutcome())
	}},
	// Callers must not modify header values or payload bytes, so this case leaves them alone.
	{"the caller can change a returned record", func(t *tester) {
		claim := newClaim()
		t.acquire(claim)
		for _, record := range []*store.Record{t.load(claim.Key), t.existingRecord(newAttempt(claim))} {
			record.Outcome = &store.Outcome{Status: 500}
			record.Token = ""
			record.Audit = "changed"
			t.wantReserved(claim)
		}
		t.finalize(claim, successOutcome())
		for _, record := range []*store.Record{t.load(claim.Key), t.existingRecord(newAttempt(claim))} {
			*record.Outcome = store.Outcome{Status: 500, Kind: store.KindOmitted}
			record.Audit = "changed"
			t.wantFinal(claim, successOutcome())
		}
	}},
	{"times of a reservation", func(t *tester) {
		claim := newClaim()
		claim.Retain = 3 * long
		first := t.measure(func() { t.acquire(claim) })
		t.wantTimes(claim, times{created: first, lease: first.add(long), expires: first.add(3 * long)})
		t.wait(short)
		renewed := t.measure(func() { t.renew(claim, 4*long) })
		lease := renewed.add(4 * long)
		t.wantTimes(claim, times{created: first, lease: lease, expires: lease.extendTo(renewed.add(7 * long))})
	}},
	{"times of a takeover", func(t *tester) {
		lost := newClaim()
		lost.Lease = short
		first := t.measure(func() { t.acquire(lost) })
		t.wait(short)
		next := newAttempt(lost)
		next.Lease = long
		second := t.measure(func() { t.takeOver(next) })
		t.wantTimes(next, times{created: first, lease: second.add(long), expires: second.add(long)})
	}},
	{"times of a final record", func(t *tester) {
		claim := newClaim()
		first := t.measure(func() { t.acquire(claim) })
		t.wait(short)
		claim.Retain = 2 * long
		second := t.measure(func() { t.finalize(claim, successOutcome()) })
		t.wantTimes(claim, times{created: first, finalized: second, expires: second.add(2 * long)})
	}},
}

// period is the interval between two clock readings.
type period struct{ from, until time.Time }

func (p period) add(d time.Duration) period { return period{p.from.Add(d), p.until.Add(d)} }
func (p period) extendTo(end period) period { return period{p.from, end.until} }

// contains reports whether at falls within the period, give or take precision. The zero period
// contains only the zero time.
func (p period) contains(at time.Time, precision time.Duration) bool {
	if p == (period{}) {
		return at.IsZero()
	}
	isTooEarly := at.Before(p.from.Add(-precision))
	isTooLate := at.After(p.until.Add(precision))
	return !at.IsZero() && !isTooEarly && !isTooLate
}

// measure runs f and returns when it ran, according to the store's clock.
func (t *tester) measure(f func()) period {
	t.Helper()
	now := t.Now
	if now == nil {
		now = time.Now
	}
	from := now()
	f()
	return period{from, now()}
}

// times holds a record's expected timestamps. A zero period stands for the zero time.
type times struct{ created, finalized, lease, expires period }

// wantTimes checks the times that Load and Reserve return.
func (t *tester) wantTimes(claim store.Claim, want times) {
	t.Helper()
	t.checkTimes(want, t.load(claim.Key))
	t.checkTimes(want, t.existingRecord(newAttempt(claim)))
}

func (t *tester) checkTimes(want times, record *store.Record) {
	t.Helper()
	precision := t.ClockPrecision
	if t.Now == nil {
		precision += 5 * time.Second
	}
	for _, check := range []struct {
		name string
		got  time.Time
		want period
	}{
		{"CreatedAt", record.CreatedAt, want.created},
		{"FinalizedAt", record.FinalizedAt, want.finalized},
		{"LeaseExpiresAt", record.LeaseExpiresAt, want.lease},
		{"ExpiresAt", record.ExpiresAt, want.expires},
	} {
		if !check.want.contains(check.got, precision) {
			t.Errorf("%s is %v, want %v to %v", check.name, check.got, check.want.from, check.want.until)
		}
	}
}
