package subrequest_test

import (
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

const noSuchTable = `{"error":{"type":"NoSuchTableException"}}`

func TestSubrequestInheritsCallerButNotMutation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got *http.Request
		s, _ := newSender(func(w http.ResponseWriter, r *http.Request) {
			got = r
			identity.WithPrincipal(r.Context(), "alice")
			io.WriteString(w, `{"a":1}`)
		})
		s.HTTP.URL.RawQuery = "purgeRequested=true&realm=r"
		for _, name := range []string{"Authorization", "Idempotency-Key", "Content-Type", "If-Match", subrequest.DelegationHeader} {
			s.HTTP.Header.Set(name, "x")
		}
		found := s.Get(table)
		equal(t, "request", got.Method+" "+got.RequestURI, "GET /api/v1/p"+table+"?realm=r")
		equal(t, "headers", fmt.Sprint(got.Header), "map[Authorization:[x] Cache-Control:[no-cache]]")
		equal(t, "object", string(found.Object.Text()), `{"a":1}`)
		equal(t, "principal", found.Principal, "alice")
		equal(t, "WasAccepted", s.WasAccepted(), true)

		s.GetWithCredentials(table)
		equal(t, "delegation", got.Header.Get(subrequest.DelegationHeader), "x")
		s.Probe()
		equal(t, "path of Probe", got.URL.Path, "/api/v1/p/namespaces")
	})
}

func TestResponseClassification(t *testing.T) {
	type proof struct {
		result                                     verdict.Read
		isInconclusive, refusesCaller, hasTimedOut bool
	}
	for name, c := range map[string]struct {
		server http.HandlerFunc
		want   proof
	}{
		"object":        {respond(200, "{}"), proof{result: verdict.ReadFound}},
		"catalog's 404": {respond(404, noSuchTable), proof{result: verdict.ReadMissing}},
		"router's 404":  {http.NotFound, proof{}},
		"501":           {respond(501, ""), proof{}},
		"401":           {respond(401, ""), proof{result: verdict.ReadDenied, refusesCaller: true}},
		"403":           {respond(403, ""), proof{result: verdict.ReadDenied}},
		"429":           {respond(429, ""), proof{result: verdict.ReadFailed}},
		"500":           {respond(500, ""), proof{result: verdict.ReadFailed}},
		"panic":         {func(http.ResponseWriter, *http.Request) { panic("broken") }, proof{result: verdict.ReadFailed}},
		"timeout":       {block, proof{result: verdict.ReadFailed, hasTimedOut: true}},
		"redirect":      {respond(302, ""), proof{isInconclusive: true, refusesCaller: true}},
		"empty 200":     {respond(200, ""), proof{isInconclusive: true}},
		"silence":       {func(http.ResponseWriter, *http.Request) {}, proof{isInconclusive: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, app := newSender(c.server)
			got := s.Get(table)
			equal(t, name, proof{got.Result, got.IsInconclusive, got.RefusesCaller(), got.HasTimedOut}, c.want)
			app.work.Wait()
		})
	}
}

func TestDenialOfSignedRequestIsInconclusive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newSender(respond(403, ""))
		s.HTTP.Header.Set("Authorization", "AWS4-HMAC-SHA256 x")
		found := s.Get(table)
		equal(t, "result", found.Result, verdict.ReadUnsupported)
		equal(t, "MayBeRefused", s.MayBeRefused(found), true)
	})
}

func TestGetPatientlyRetriesOnlyQuickFailures(t *testing.T) {
	for name, c := range map[string]struct {
		first, later http.HandlerFunc
		want         int32
	}{
		"one failure": {respond(500, ""), respond(200, "{}"), 2},
		"an outage":   {respond(500, ""), respond(500, ""), 3},
		"a denial":    {respond(403, ""), respond(200, "{}"), 1},
		"a timeout":   {block, respond(200, "{}"), 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var calls atomic.Int32
			s, _ := newSender(script(&calls, c.first, c.later))
			s.GetPatiently(table)
			equal(t, "subrequests for "+name, calls.Load(), c.want)
		})
	}
}

func TestDeniedSubrequestsAreCappedForUnacceptedCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for isAccepted, want := range map[bool]int32{false: 4, true: 10} {
			var calls atomic.Int32
			s, app := newSender(script(&calls, respond(403, "")))
			app.isAccepted = isAccepted
			for range 10 {
				equal(t, "result", s.Get(table).Result, verdict.ReadDenied)
			}
			equal(t, "subrequests", calls.Load(), want)
		}
	})
}

func TestSubrequestEntryPoint(t *testing.T) {
	for name, c := range map[string]struct {
		stage        subrequest.Stage
		inner, outer int
		want         string
	}{
		"behind the middlewares":         {subrequest.InMiddlewares, 200, 200, `"inner"`},
		"outside without an inner route": {subrequest.InMiddlewares, 404, 200, `"outer"`},
		"not outside after a denial":     {subrequest.InMiddlewares, 403, 200, ""},
		"outside after the middlewares":  {subrequest.FinishingAlone, 200, 200, `"outer"`},
		"inside after a rate limit":      {subrequest.FinishingAlone, 200, 429, `"inner"`},
		"not inside an open transaction": {subrequest.Finishing, 200, 429, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, _ := newSender(respond(c.outer, `{"at":"outer"}`))
			s.Position.Inner = &entry.Point{Server: respond(c.inner, `{"at":"inner"}`), Request: s.HTTP}
			s.Position.IsInnerDirect = true
			s.Stage = c.stage
			equal(t, name, string(s.Get(table).Object["at"]), c.want)
		})
	}
}

func TestRecheckEndsAtTheGuard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s *subrequest.Sender
		s, _ = newSender(func(w http.ResponseWriter, r *http.Request) {
			if !s.Server.EndsHere(r) {
				w.WriteHeader(500)
			}
		})
		equal(t, "Get", s.Get(table).Result, verdict.ReadFailed)
		equal(t, "Recheck", s.Recheck(s.Position.Entry, table).Result, verdict.ReadFound)
	})
}

func TestGetNearestGoesUpThePath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mux := http.NewServeMux()
		s, _ := newSender(mux.ServeHTTP)
		equal(t, "without routes", s.GetNearest(true).Result, verdict.ReadUnsupported)
		mux.Handle("/api/v1/p/namespaces/n", respond(200, "{}"))
		equal(t, "with the namespace", s.GetNearest(true).Result, verdict.ReadFound)
		mux.Handle("/api/v1/p"+table, respond(403, ""))
		equal(t, "with the table", s.GetNearest(true).Result, verdict.ReadDenied)
	})
}

func TestMissingObjectIsRetriedWithAdvertisedSeparator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mux := http.NewServeMux()
		mux.Handle("/", respond(404, noSuchTable))
		mux.Handle("/api/v1/config", respond(200, `{"defaults":{},"overrides":{"prefix":"p","namespace-separator":"%2E"}}`))
		mux.Handle("/api/v1/p/namespaces/a.b/tables/t", respond(200, "{}"))
		s, _ := newSender(mux.ServeHTTP)
		*s.Operation.Iceberg = iceberg.ByID("renameTable")
		s.HTTP.URL.Path = "/api/v1/p/tables/rename"
		equal(t, "result", s.Get("/namespaces/a%1Fb/tables/t").Result, verdict.ReadFound)
	})
}
