package admission_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// prober returns a fixed response to every probe.
type prober struct {
	found       subrequest.Response
	wasAccepted bool
}

func (p prober) Probe() subrequest.Response { return p.found }
func (p prober) WasAccepted() bool          { return p.wasAccepted }
func (prober) WarnOfCost()                  {}

var (
	allowed         = subrequest.Response{Result: verdict.ReadFound, Status: 200}
	unauthenticated = subrequest.Response{Result: verdict.ReadDenied, Status: 401}
	forbidden       = subrequest.Response{Result: verdict.ReadDenied, Status: 403}
	redirected      = subrequest.Response{Status: 302, IsInconclusive: true}
	timedOut        = subrequest.Response{Result: verdict.ReadFailed, HasTimedOut: true}

	htmlHeader = http.Header{"Content-Type": {"text/html"}}
	htmlPage   = admission.Response{Status: 200, Succeeded: true, Header: htmlHeader, Body: []byte("<html>")}
)

func newRequest(p admission.Prober) admission.Request {
	return admission.Request{Caller: newCaller(admission.NewCallers(), "alice"), Prober: p, MayPrecedeAuthentication: true}
}

func TestClassifyResponseOrigin(t *testing.T) {
	page := admission.Response{Status: 200, Header: http.Header{"Content-Type": {"text/html"}}}
	for name, c := range map[string]struct {
		response   admission.Response
		probe      subrequest.Response
		want       admission.Origin
		isAccepted bool
	}{
		"success":             {admission.Response{Status: 204}, forbidden, admission.FromHandler, true},
		"conflict":            {admission.Response{Status: 409}, forbidden, admission.FromHandler, true},
		"failure":             {admission.Response{Status: 500}, unauthenticated, admission.FromHandler, false},
		"401":                 {admission.Response{Status: 401}, allowed, admission.FromAuthentication, false},
		"403 for the request": {admission.Response{Status: 403}, allowed, admission.FromHandler, false},
		"403 for the caller":  {admission.Response{Status: 403}, forbidden, admission.FromAuthentication, false},
		"403 after the body":  {admission.Response{Status: 403, HasReadBody: true}, forbidden, admission.PerhapsFromMiddleware, false},
		"redirect to a login": {admission.Response{Status: 302, Succeeded: true}, redirected, admission.PerhapsFromMiddleware, false},
		"login page":          {page, unauthenticated, admission.FromAuthentication, false},
		"handler's page":      {page, allowed, admission.FromHandler, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRequest(prober{found: c.probe})
			equal(t, name, r.Classify(c.response), admission.Result{Origin: c.want})
			equal(t, "IsAccepted after "+name, r.Caller.IsAccepted(), c.isAccepted)
		})
	}
}

func TestRejectionInTransactionSkipsProbe(t *testing.T) {
	r := newRequest(nil)
	r.IsInTransaction = true
	missing := admission.Response{Status: 404, Body: []byte(`{"error":{"type":"NoSuchTableException"}}`)}
	equal(t, "a missing table", r.Classify(missing).Origin, admission.FromHandler)
	equal(t, "a bare 404", r.Classify(admission.Response{Status: 404}).Origin, admission.FromAuthentication)
}

func TestClassify401AfterAcceptedSubrequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for isUsedUp, probe := range map[bool]subrequest.Response{true: unauthenticated, false: allowed} {
			r := newRequest(prober{found: probe, wasAccepted: true})
			equal(t, "IsTokenUsedUp", r.Classify(admission.Response{Status: 401}).IsTokenUsedUp, isUsedUp)
			equal(t, "HasCostlySubrequests", r.Caller.HasCostlySubrequests(), isUsedUp)
			equal(t, "HasPublicReads", r.Caller.Recent.HasPublicReads(), !isUsedUp)
		}
	})
}

func afterAuthentication(r *admission.Request) { r.MayPrecedeAuthentication = false }
func inTransaction(r *admission.Request)       { r.IsInTransaction = true }
func acceptedCaller(r *admission.Request)      { r.Caller.NoteAccepted() }

// publicReads shows the guard a server that serves a subrequest, but rejects its caller's mutation.
func publicReads(r *admission.Request) {
	earlier := newRequest(prober{found: allowed, wasAccepted: true})
	earlier.Caller = newCaller(r.Caller.Recent, "invalid")
	earlier.Classify(admission.Response{Status: 401})
}

type originCase struct {
	given    func(*admission.Request)
	response admission.Response
	probe    subrequest.Response
}

func (c originCase) origin(t *testing.T) (origin admission.Origin) {
	synctest.Test(t, func(*testing.T) {
		r := newRequest(prober{found: c.probe})
		if c.given != nil {
			c.given(&r)
		}
		origin = r.Classify(c.response).Origin
	})
	return origin
}

// Any other origin releases the key, so a retry would run the handler again. A rejected probe alone
// is not proof, because the token may have expired while the handler ran.
func TestResponseIsAttributedToHandler(t *testing.T) {
	noSuchTable := []byte(`{"error":{"type":"NoSuchTableException"}}`)
	for name, c := range map[string]originCase{
		"a validation error": {
			response: admission.Response{Status: 422},
			probe:    unauthenticated,
		},
		"a request timeout": {
			response: admission.Response{Status: 408},
			probe:    unauthenticated,
		},
		"a rejection after the deadline": {
			response: admission.Response{Status: 400, HasTimedOut: true},
			probe:    unauthenticated,
		},
		"a rejection of the body in a transaction": {
			given:    inTransaction,
			response: admission.Response{Status: 400, HasReadBody: true},
			probe:    allowed,
		},
		"a rejection of a known caller's drop in a transaction": {
			given: func(r *admission.Request) {
				acceptedCaller(r)
				inTransaction(r)
			},
			response: admission.Response{Status: 400},
			probe:    allowed,
		},
		"a rejection of the body where reads are public": {
			given:    publicReads,
			response: admission.Response{Status: 400, HasReadBody: true},
			probe:    allowed,
		},
		"a missing table where reads are public": {
			given:    publicReads,
			response: admission.Response{Status: 404, Body: noSuchTable},
			probe:    allowed,
		},
		"a missing table on a server without listNamespaces": {
			response: admission.Response{Status: 404, Body: noSuchTable},
			probe:    subrequest.Response{Status: 404},
		},
		"a redirect after authentication": {
			given:    afterAuthentication,
			response: admission.Response{Status: 303, Succeeded: true},
			probe:    redirected,
		},
		"a redirect after a change in the transaction": {
			given:    inTransaction,
			response: admission.Response{Status: 302, Succeeded: true},
			probe:    redirected,
		},
		"a redirect that used up a single-use token": {
			response: admission.Response{Status: 303, Succeeded: true},
			probe:    unauthenticated,
		},
		"a redirect for a caller who may read": {
			response: admission.Response{Status: 303, Succeeded: true},
			probe:    allowed,
		},
		"a page after authentication": {
			given:    afterAuthentication,
			response: htmlPage,
			probe:    unauthenticated,
		},
		"a page after the body was read": {
			response: admission.Response{Status: 200, Succeeded: true, Header: htmlHeader, HasReadBody: true},
			probe:    unauthenticated,
		},
		"an unchecked page with no transaction to roll back": {
			response: htmlPage,
			probe:    timedOut,
		},
		"a page in a transaction for a caller who may read": {
			given:    inTransaction,
			response: htmlPage,
			probe:    allowed,
		},
		"JSON labeled as HTML in a transaction": {
			given:    inTransaction,
			response: admission.Response{Status: 200, Succeeded: true, Header: htmlHeader, Body: []byte("{}")},
			probe:    timedOut,
		},
	} {
		equal(t, "origin of "+name, c.origin(t), admission.FromHandler)
	}
}

// The guard stores the handler's responses, and a rejected caller must leave no record.
func TestResponseIsNotAttributedToHandler(t *testing.T) {
	for name, c := range map[string]originCase{
		"a page that ignores a required body": {
			given:    func(r *admission.Request) { r.NeedsBody = true },
			response: htmlPage,
			probe:    allowed,
		},
		"a 400 for a caller who must log in": {
			response: admission.Response{Status: 400},
			probe:    unauthenticated,
		},
		"a body limit's 413": {
			response: admission.Response{Status: 413},
			probe:    allowed,
		},
		"a redirect that the operation never returns": {
			given:    acceptedCaller,
			response: admission.Response{Status: 302},
		},
		"a login redirect after the session ended": {
			given:    acceptedCaller,
			response: admission.Response{Status: 302, Succeeded: true},
			probe:    redirected,
		},
		"a login redirect after the body was read": {
			response: admission.Response{Status: 302, Succeeded: true, HasReadBody: true},
			probe:    redirected,
		},
	} {
		equal(t, name+" is from the handler", c.origin(t) == admission.FromHandler, false)
	}
}

// After a consumed token, the client is told that its request was not executed.
func TestTokenIsNotReportedAsUsedUpAfterTakeover(t *testing.T) {
	r := newRequest(prober{found: unauthenticated, wasAccepted: true})
	r.IsTakenOver = true
	equal(t, "IsTokenUsedUp", r.Classify(admission.Response{Status: 401}).IsTokenUsedUp, false)
}

// The guard skips costly subrequests, including the load that tells which table a drop refers to.
func TestThrottlingWithoutSubrequestIsNotCostly(t *testing.T) {
	r := newRequest(prober{})
	r.Classify(admission.Response{Status: 429})
	equal(t, "HasCostlySubrequests", r.Caller.HasCostlySubrequests(), false)
}

// The guard won't decompress this commit, so it must look for an earlier attempt in its memory.
func TestRejectionOfUncheckedBodyIsFromAuthentication(t *testing.T) {
	r := newRequest(prober{found: forbidden})
	r.IsUnchecked = true
	got := r.Classify(admission.Response{Status: 403, HasReadBody: true})
	equal(t, "origin", got.Origin, admission.FromAuthentication)
}
