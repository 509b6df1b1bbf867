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
		"redirect to a login": {admission.Response{Status: 302, Succeeded: true}, unauthenticated, admission.PerhapsFromMiddleware, false},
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
