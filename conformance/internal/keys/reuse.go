package keys

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// checkReuse sends a different request with the first request's key. The server must reject it
// without revealing the first response, and must still replay that response to a retry.
func (r *caseRun) checkReuse(f *firstAttempt, other mutation, label string) error {
	before := other.readState()
	got := r.Send(other.request, rest.WithKey(f.key))
	if err := checkUnchanged(other, before, label, got); err != nil {
		// Only the status is wrong, because the client wanted this change.
		return runner.WrongStatus.Failf("%v", err).With("executed").Because(runner.UncheckedReuse)
	}
	switch {
	case got.Refused():
	case got.IsUnsupported() && r.Send(other.request, compareWithoutKey).IsUnsupported():
		return runner.Skipf("the server does not support %s (%d)", label, got.Status)
	case !got.OK() && !r.Send(other.request, compareWithoutKey).OK():
		return fmt.Errorf("%s failed, even without a key: %v", label, got)
	default:
		return runner.WrongStatus.Failf("%s got %v, but was not rejected and changed nothing", label, got).Because(runner.UncheckedReuse).Wantf("4xx")
	}
	if name := f.revealedField(got); name != "" {
		return runner.Failf("%s was rejected, but the error reveals the %s from the first response", label, name).
			Because(runner.UncheckedReuse).About(got).Wantf("a response without that %s", name)
	}
	return r.checkRetry(f, "the retry of the original request, after its key was reused,")
}

// revealedField returns the name of a field, such as "plan-id", whose value from the first response
// appears in other, or "" if there is none.
func (f *firstAttempt) revealedField(other rest.Response) string {
	for _, path := range [][]string{{"metadata-location"}, {"metadata", "table-uuid"}, {"metadata", "view-uuid"}, {"plan-id"}} {
		if text := f.response.Field(path...); text != "" && bytes.Contains(other.Body, []byte(text)) {
			return path[len(path)-1]
		}
	}
	return ""
}

func testOtherOperation(r *caseRun, f *firstAttempt) error {
	candidates := []string{"createNamespace", "dropNamespace", "createTable", "updateTable"}
	other := r.findHonoringOperation(slices.DeleteFunc(candidates, func(id string) bool { return id == r.operation.ID })...)
	if other == "" {
		return runner.Skipf("needs a second operation that honors keys")
	}
	p := preparations[other](r)
	if r.Err != nil {
		return r.Err
	}
	return r.checkReuse(f, p.mutation, other+" with the key of "+r.operation.ID)
}

func testOtherResource(r *caseRun, f *firstAttempt) error {
	if f.otherResource == nil {
		return runner.Skipf("the operation's path does not name a resource")
	}
	return r.checkReuse(f, f.otherResource(), "a request with the same key for a different resource")
}

func testOtherBody(r *caseRun, f *firstAttempt) error {
	if f.otherBody == nil {
		return runner.Skipf("the operation has no body or query")
	}
	return r.checkReuse(f, f.otherBody(), "a request with the same key but a different body or query")
}

// testOtherPrincipal sends a request, undoes its effect, and resends it with the same key as a
// second principal. The server may reject the second request, or execute it if keys are scoped per
// principal, but must not replay the first response.
func testOtherPrincipal(r *caseRun) error {
	if !r.Client.Target.HasSecondPrincipal() {
		return runner.SkipForOptions("needs --second-token or --second-credential")
	}
	f, err := r.prepareAndSend()
	if err != nil {
		return err
	}
	if f.undo == nil {
		return errInvisible
	}
	f.undo()
	before := f.readState()
	got := r.Send(f.request, rest.SendOptions{Keys: []string{f.key}, SecondPrincipal: true, Note: "second principal"})
	after := f.readState()
	switch {
	case got.OK() && after.equal(before):
		return runner.WrongData.Failf("a second principal with the same key got the first principal's response: %v", got).Because(runner.SharedByPrincipals)
	case !got.OK() && !after.equal(before):
		return runner.Failf("the second principal's request got %v, but was applied. %s", got, describeChange(before, after))
	case !got.OK() && !got.Refused():
		return runner.Failf("the second principal's request got %v instead of a 4xx", got).Wantf("4xx")
	}
	// If the request was executed, its response describes the same table and may legitimately
	// contain the same values.
	if name := f.revealedField(got); name != "" && !got.OK() {
		return runner.WrongData.Failf("the error for the second principal reveals the %s from the first response", name).
			Because(runner.UncheckedReuse).About(got).Wantf("a response without that %s", name)
	}
	const label = "the first principal's retry, after a second principal used the same key,"
	again := r.Send(f.request, rest.WithKey(f.key))
	if err := checkUnchanged(f.mutation, after, label, again); err != nil {
		return err
	}
	if again.Status != f.response.Status {
		return runner.Failf("%s got %v, but the first attempt got %v", label, again, f.response).Wantf("%s", likeFirst(f.response, again))
	}
	if !after.equal(before) {
		return runner.Passf("keys are scoped per principal, so the second principal's request was executed")
	}
	if plain := r.Send(f.request, rest.SendOptions{SecondPrincipal: true, Note: "second principal, without a key"}); !plain.OK() {
		return fmt.Errorf("the second principal was rejected with a key (%v) and without one (%v); "+
			"it needs the same permissions as the first", got, plain)
	}
	return nil
}

func testUpperCaseKey(r *caseRun, f *firstAttempt) error {
	f.key = strings.ToUpper(f.key)
	return r.checkRetry(f, "the retry with the key in uppercase")
}

// malformedKey is an invalid value of the Idempotency-Key header.
type malformedKey struct {
	name string
	// change returns the malformed form of a valid key.
	change func(key string) string
	// otherVersion is true for valid UUIDs that are not version 7.
	otherVersion bool
}

var malformedKeys = []malformedKey{
	{"a UUIDv4 key", func(k string) string { return k[:14] + "4" + k[15:] }, true},
	{"a UUIDv1 key", func(k string) string { return k[:14] + "1" + k[15:] }, true},
	{"the nil UUID as its key", func(string) string { return uuid.Nil.String() }, false},
	{"the max UUID as its key", func(string) string { return uuid.Max.String() }, false},
	{"a Microsoft-variant UUID", func(k string) string { return k[:19] + "c" + k[20:] }, false},
	{"an NCS-variant UUID", func(k string) string { return k[:19] + "1" + k[20:] }, false},
	{"a key that is one digit short", func(k string) string { return k[:35] }, false},
	{"a key that is one digit too long", func(k string) string { return k + "0" }, false},
	{"a key without hyphens", func(k string) string { return strings.ReplaceAll(k, "-", "") }, false},
	{"a misplaced hyphen in the key", func(k string) string { return k[:7] + "-" + k[7:8] + k[9:] }, false},
	{"a key in braces", func(k string) string { return "{" + k + "}" }, false},
	{"a urn:uuid: prefix", func(k string) string { return "urn:uuid:" + k }, false},
	{"a non-hex digit in the key", func(k string) string { return k[:35] + "g" }, false},
	{"a space in the key", func(k string) string { return k[:20] + " " + k[21:] }, false},
	{"a key in quotes", func(k string) string { return `"` + k + `"` }, false},
	{"a non-ASCII letter in the key", func(k string) string { return k[:34] + "é" }, false},
	{"an empty key", func(string) string { return "" }, false},
	{"two keys in one header", func(k string) string { return k + ", " + newKey() }, false},
	{"two Idempotency-Key headers", func(k string) string { return k + "\n" + newKey() }, false},
}

// testMalformedKeys sends an otherwise valid request with each malformed key.
func testMalformedKeys(r *caseRun, p *preparedRequest) error {
	var accepted, rejected []string
	var lastAccepted, lastRejected rest.Response
	setUp := slices.Clone(r.Calls)
	// Each change is undone, so the other keys play no part in a failure.
	keepOnly := func(wrong rest.Response) {
		calls := rest.CallsUntil(r.Calls, wrong)
		r.Calls = append(setUp, calls[len(calls)-1])
	}
	before := p.readState()
	for _, m := range malformedKeys {
		if m.otherVersion && p.state == nil {
			continue // DuckDB's main branch sends UUIDv4s for scan planning, which is harmless to repeat
		}
		got := r.Send(p.request, rest.SendOptions{Keys: strings.Split(m.change(newKey()), "\n"), Note: m.name})
		after := p.readState()
		switch {
		case got.Status == http.StatusBadRequest && !after.equal(before):
			return runner.Failf("a request with %s got 400, but was executed. %s", m.name, describeChange(before, after)).
				About(got).Wantf("no change to the catalog")
		case got.Status == http.StatusBadRequest:
			continue
		case !got.OK() && after.equal(before):
			lastRejected = got
			rejected = append(rejected, m.name)
			continue
		}
		lastAccepted = got
		accepted = append(accepted, m.name)
		if !after.equal(before) {
			if p.undo(); r.Err != nil {
				r.Err = nil
				break
			}
			before = p.readState()
		}
	}
	switch {
	case len(accepted) > 0:
		keepOnly(lastAccepted)
		return runner.Failf("%s", describeMalformed(accepted, strconv.Itoa(lastAccepted.Status))).
			About(lastAccepted).Wantf("400")
	case len(rejected) > 0:
		keepOnly(lastRejected)
		return runner.FailAt(runner.Quality, "%s", describeMalformed(rejected, lastRejected.String()+" instead of 400")).
			About(lastRejected).Wantf("400")
	}
	_, err := r.sendFirstAttempt(p) // the request succeeds with a valid key
	return err
}

// describeMalformed describes the response to the last of the named keys, and lists the others.
func describeMalformed(names []string, response string) string {
	last := names[len(names)-1]
	return fmt.Sprintf("a request with %s got %s%s", last, response, alsoFails(names, last))
}
