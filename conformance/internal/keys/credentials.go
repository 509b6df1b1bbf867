package keys

import (
	"fmt"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

func withInvalidToken(key string) rest.SendOptions {
	return rest.SendOptions{Keys: []string{key}, InvalidCredentials: true, Note: "invalid token"}
}

// testAuthorization checks that the rejection of an invalid token isn't replayed to a valid one,
// and that a success isn't replayed to an invalid one.
func testAuthorization(r *caseRun, p *preparedRequest) error {
	key := newKey()
	rejected := r.Send(p.request, withInvalidToken(key))
	switch {
	case rejected.OK():
		return runner.Skipf("the server does not check tokens")
	case !rejected.IsCallerSpecific():
		return fmt.Errorf("a request with an invalid token got %v instead of 401", rejected)
	}
	before := p.readState()
	f := &firstAttempt{preparedRequest: p, key: key, response: r.Send(p.request, rest.WithKey(key))}
	if err := r.retryIfApplied(f, before); err != nil {
		return err
	}
	if got := f.response; got.Refused() {
		if !r.Send(p.request, compareWithoutKey).OK() {
			return fmt.Errorf("the request failed both with and without a key: %v", got)
		}
		r.Decide() // the token has not expired
		return runner.RefusedRequest.Failf("the retry with a valid token got %v, after an attempt with an invalid token got %v", got, rejected).
			Wantf("a success")
	} else if !got.OK() {
		return r.explainKeyFailure(p.request, got)
	}
	if again := r.Send(p.request, withInvalidToken(key)); again.OK() {
		return runner.Failf("a retry with an invalid token got the stored response: %v", again).Wantf("401")
	}
	return nil
}

// testExpiredToken retries applied commits with an invalid token. The spec allows a 401, but a
// client that can't refresh its token takes any 4xx as proof that the commit failed.
func testExpiredToken(r *caseRun) error {
	if r.Client.Config.Lifetime == nil && !r.Options.All {
		return runner.Skipf(needsAll)
	}
	outcome := runner.Skipf("the server does not check tokens, or does not accept an append with a key")
	for _, operation := range []string{"updateTable", "commitTransaction"} {
		if r.findHonoringOperation(operation) == "" {
			continue
		}
		commit, key := appending.requests[operation](r), newKey()
		if !r.Send(commit.request, rest.WithKey(key)).OK() {
			continue
		}
		switch got := r.Send(commit.request, withInvalidToken(key)); {
		case got.Err != nil:
			return got.Err
		case got.Refused():
			return runner.LostData.Failf("%s was applied, but its retry with an invalid token got %v. "+
				"Clients then delete files that the table uses; they keep them after 500 CommitStateUnknownException", operation, got).
				Wantf("500 CommitStateUnknownException")
		case !got.OK():
			outcome = nil
		}
	}
	return outcome
}
