package keys

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// checkReuse sends a different request with the key of the first request. It returns a failure unless the
// server refuses the request, keeps the first response secret, and still replays it to a retry.
func (r *caseRun) checkReuse(f *firstAttempt, other mutation, label string) error {
	before := other.readState()
	got := r.Send(other.request, rest.WithKey(f.key))
	if err := checkUnchanged(other, before, label, got); err != nil {
		return runner.WrongStatus.Failf("%v", err).With("executed") // the client wanted this change
	}
	switch {
	case got.Refused():
	case got.IsUnsupported() && r.Send(other.request, compareWithoutKey).IsUnsupported():
		return runner.Skipf("the server does not support %s (%d)", label, got.Status)
	case !got.OK() && !r.Send(other.request, compareWithoutKey).OK():
		return fmt.Errorf("%s fails, also without a key: %v", label, got)
	default:
		return runner.WrongStatus.Failf("%s is not refused: %v. The catalog contains %s", label, got, before.text).Wantf("4xx")
	}
	if name := f.revealedField(got); name != "" {
		return runner.Failf("%s is refused with a response that contains the %s of the first response", label, name).
			About(got).Wantf("a response without that %s", name)
	}
	return r.checkRetry(f, "the retry of the first request after that")
}

// revealedField returns the name of a field, such as "plan-id", whose value in the first response is
// also in the other response. It returns "" if there is none.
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
		return runner.Skipf("the server honors keys for no other operation of the suite")
	}
	p := preparations[other](r)
	if r.Err != nil {
		return r.Err
	}
	return r.checkReuse(f, p.mutation, other+" with the key of "+r.operation.ID)
}

func testOtherResource(r *caseRun, f *firstAttempt) error {
	if f.otherResource == nil {
		return runner.Skipf("the path of the operation has no resource that could be another one")
	}
	return r.checkReuse(f, f.otherResource(), "the operation on another resource with the same key")
}

func testOtherBody(r *caseRun, f *firstAttempt) error {
	if f.otherBody == nil {
		return runner.Skipf("the operation has no body or query")
	}
	return r.checkReuse(f, f.otherBody(), "the operation with another body or query and the same key")
}

// testOtherPrincipal sends a request, undoes its effect, and sends the same request with the same key
// as a second principal. The server may refuse the second request, or execute it because each
// principal has its own keys. It must not replay the first response.
func testOtherPrincipal(r *caseRun) error {
	if !r.Client.Target.HasSecondPrincipal() {
		return runner.SkipForOptions("this case needs a second token")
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
	case got.OK() && after == before:
		return runner.WrongData.Failf("the second principal gets the response to the first: %v", got)
	case !got.OK() && after != before:
		return runner.Failf("the request of the second principal fails, but has an effect: %v. %s", got, describeChange(before, after))
	case !got.OK() && !got.Refused():
		return runner.Failf("the request of the second principal is not refused: %v", got).Wantf("4xx")
	}
	// The response to an executed request describes the same table, so it can have the same values.
	if name := f.revealedField(got); name != "" && !got.OK() {
		return runner.WrongData.Failf("the second principal gets a response that contains the %s of the first response", name).
			About(got).Wantf("a response without that %s", name)
	}
	const label = "the retry of the first principal, after a request of the second with the same key,"
	again := r.Send(f.request, rest.WithKey(f.key))
	if err := checkUnchanged(f.mutation, after, label, again); err != nil {
		return err
	}
	if again.Status != f.response.Status {
		return runner.Failf("%s gets %v; the first response was %v", label, again, f.response).Wantf("%s", likeFirst(f.response, again))
	}
	if after != before {
		return runner.Passf("each principal has its own keys: the request of the second principal was executed")
	}
	if plain := r.Send(f.request, rest.SendOptions{SecondPrincipal: true, Note: "second principal, without a key"}); !plain.OK() {
		return fmt.Errorf("the second principal is refused with a key (%v) and without one (%v): "+
			"it must have the permissions of the first", got, plain)
	}
	return nil
}

func testUpperCaseKey(r *caseRun, f *firstAttempt) error {
	f.key = strings.ToUpper(f.key)
	return r.checkRetry(f, "the retry with the key in upper case")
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
	{"UUID version 4", func(k string) string { return k[:14] + "4" + k[15:] }, true},
	{"UUID version 1", func(k string) string { return k[:14] + "1" + k[15:] }, true},
	{"nil UUID", func(string) string { return uuid.Nil.String() }, false},
	{"max UUID", func(string) string { return uuid.Max.String() }, false},
	{"Microsoft variant", func(k string) string { return k[:19] + "c" + k[20:] }, false},
	{"NCS variant", func(k string) string { return k[:19] + "1" + k[20:] }, false},
	{"one digit missing", func(k string) string { return k[:35] }, false},
	{"additional digit", func(k string) string { return k + "0" }, false},
	{"no hyphens", func(k string) string { return strings.ReplaceAll(k, "-", "") }, false},
	{"moved hyphen", func(k string) string { return k[:7] + "-" + k[7:8] + k[9:] }, false},
	{"braces", func(k string) string { return "{" + k + "}" }, false},
	{"urn:uuid: prefix", func(k string) string { return "urn:uuid:" + k }, false},
	{"letter g", func(k string) string { return k[:35] + "g" }, false},
	{"space", func(k string) string { return k[:20] + " " + k[21:] }, false},
	{"quotes", func(k string) string { return `"` + k + `"` }, false},
	{"non-ASCII letter", func(k string) string { return k[:34] + "é" }, false},
	{"empty value", func(string) string { return "" }, false},
	{"two values in one header", func(k string) string { return k + ", " + newKey() }, false},
	{"two headers", func(k string) string { return k + "\n" + newKey() }, false},
}

// testMalformedKeys sends an otherwise valid request with each malformed key.
func testMalformedKeys(r *caseRun, p *preparedRequest) error {
	var accepted, refused []string
	var lastAccepted, lastRefused rest.Response
	before := p.readState()
	for _, m := range malformedKeys {
		if m.otherVersion && p.state == nil {
			continue // DuckDB sends version 4 for scan planning, where a second execution is harmless
		}
		got := r.Send(p.request, rest.SendOptions{Keys: strings.Split(m.change(newKey()), "\n"), Note: m.name})
		after := p.readState()
		switch {
		case got.Status == http.StatusBadRequest && after != before:
			return runner.Failf("the request with a malformed key (%s) gets 400, but was executed. %s", m.name, describeChange(before, after)).
				About(got).Wantf("no effect on the catalog")
		case got.Status == http.StatusBadRequest:
			continue
		case !got.OK() && after == before:
			lastRefused = got
			refused = append(refused, fmt.Sprintf("%s: %v", m.name, got))
			continue
		}
		lastAccepted = got
		accepted = append(accepted, fmt.Sprintf("%s: %d", m.name, got.Status))
		if after != before {
			if p.undo(); r.Err != nil {
				r.Err = nil
				break
			}
			before = p.readState()
		}
	}
	switch {
	case len(accepted) > 0:
		return runner.Failf("%d of %d malformed keys are accepted (%s)", len(accepted), len(malformedKeys), strings.Join(accepted, "; ")).
			About(lastAccepted).Wantf("400")
	case len(refused) > 0:
		return runner.FailAt(runner.Quality, "%d of %d malformed keys are not refused with 400 (%s)", len(refused), len(malformedKeys), strings.Join(refused, "; ")).
			About(lastRefused).Wantf("400")
	}
	_, err := r.sendFirstAttempt(p) // the request succeeds with a valid key
	return err
}
