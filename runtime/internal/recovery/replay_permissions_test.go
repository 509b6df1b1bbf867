package recovery_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// checkReplayOf stores a response with exactly the given note and decides whether r may replay it.
func checkReplayOf(r *recovery.Recovery, status int, body string, note outcome.Note) recovery.ReplayCheck {
	stored := outcome.New(status, http.Header{})
	outcome.SetBody(stored, []byte(body))
	note.AddTo(stored)
	return r.CheckReplay(&recovery.History{Key: "key"}, stored)
}

// authenticateAsAlice sets the principal, as middleware before the guard would.
func authenticateAsAlice(r *recovery.Recovery) {
	*r.HTTP = *r.HTTP.WithContext(identity.WithPrincipal(r.HTTP.Context(), "alice"))
}

// replaceLoadsWithHooks models a server that sets Authorize, Reconcile and Replay without Protect.
func replaceLoadsWithHooks(r *recovery.Recovery) {
	r.Settings.HasAuthorize = true
	r.Position = entry.Position{ReliesOnHooks: true}
	r.Subrequests.Position = r.Position
}

// Alice sent the first request. The handler lets anyone load the table, but middleware before the
// guard rejects the load. Only a creation's load goes through that middleware and uses its quota.
func TestReplayBehindMiddlewareThatRejectsLoads(t *testing.T) {
	positions := map[string]func(r *recovery.Recovery, middleware http.Handler){
		"inside Protect": func(r *recovery.Recovery, middleware http.Handler) {
			r.Position.Inner = r.Position.Entry
			r.Position.Entry = &entry.Point{Server: middleware, Request: r.HTTP}
			r.Subrequests.Position = r.Position
		},
		"around Protect": func(r *recovery.Recovery, middleware http.Handler) {
			ctx := context.WithValue(r.HTTP.Context(), http.ServerContextKey, &http.Server{Handler: middleware})
			*r.HTTP = *r.HTTP.WithContext(ctx)
		},
	}
	for name, test := range map[string]struct {
		operation, token string
		status           int
		want             verdict.Action
	}{
		"Bob may not read":       {operation: "createTable", token: "bob", status: 403, want: verdict.Refuse},
		"Bob is throttled":       {operation: "createTable", token: "bob", status: 429, want: verdict.TryLater},
		"the check fails":        {operation: "createTable", token: "bob", status: 500, want: verdict.TryLater},
		"Bob is denied with 401": {operation: "createTable", token: "bob", status: 401, want: verdict.Refuse},
		"a commit is exempt":     {operation: "updateTable", token: "alice-2", status: 429, want: verdict.Replay},
		"a drop is exempt":       {operation: "unregisterTable", token: "alice-2", status: 429, want: verdict.Replay},
	} {
		for position, install := range positions {
			withCatalog(t, name+" "+position, func(t *testing.T, c *catalog) {
				r := c.receive(test.operation, `{"name":"t"}`)
				r.HTTP.Header.Set("Authorization", "Bearer "+test.token)
				install(r, &catalog{t: t, status: test.status})
				equal(t, "action", checkReplay(r, tableAt("a", 1), outcome.Note{UUID: "a"}).Action, test.want)
			})
		}
	}
}

func TestReplayIdentifiesCaller(t *testing.T) {
	alice := binding.Digest("key", "alice")

	withCatalog(t, "the server starts to set principals and the token is refreshed", func(t *testing.T, c *catalog) {
		r := c.receive("updateTable", commit)
		r.HTTP.Header.Set("Authorization", "Bearer alice-2")
		r.Position.Entry.Server = http.HandlerFunc(func(w http.ResponseWriter, load *http.Request) {
			c.ServeHTTP(w, load.WithContext(identity.WithPrincipal(load.Context(), "alice")))
		})
		equal(t, "action", checkReplay(r, tableAt("a", 2), outcome.Note{UUID: "a"}).Action, verdict.Replay)
	})
	withCatalog(t, "the token is the same but no load reveals its principal", func(t *testing.T, c *catalog) {
		c.status = http.StatusNotImplemented
		got := checkReplay(c.receive("updateTable", commit), tableAt("a", 2), outcome.Note{UUID: "a", Principal: alice})
		equal(t, "action", got.Action, verdict.Replay)
	})
	withCatalog(t, "an anonymous caller copies a key whose record has only a principal", func(t *testing.T, c *catalog) {
		clear(c.tables)
		r := c.receive("createTable", `{"name":"t"}`)
		r.HTTP.Header.Del("Authorization")
		got := checkReplayOf(r, 200, tableAt("a", 1), outcome.Note{UUID: "a", Principal: alice})
		equal(t, "status", got.Status, http.StatusUnauthorized)
	})
	withCatalog(t, "both requests lack the authentication that the spec requires", func(t *testing.T, c *catalog) {
		r := c.receive("dropTable", "")
		r.HTTP.Header.Del("Authorization")
		r.Caller = &admission.Caller{RequiresAuth: true, Request: r.HTTP, Entered: r.HTTP}
		equal(t, "action", checkReplayOf(r, 204, "", outcome.Note{WasAnonymous: true}).Action, verdict.Replay)
	})
	for name, test := range map[string]struct {
		agent        string
		isSingleUser bool
		want         verdict.Action
	}{
		"Authorize can't tell whose token it is": {want: verdict.StateUnknown},
		"DuckDB still keeps its files":           {agent: duckDB, want: verdict.SucceedWithoutData},
		"the server has no users":                {isSingleUser: true, want: verdict.Replay},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			r := c.receive("updateTable", commit)
			r.HTTP.Header.Set("Authorization", "Bearer bob")
			r.HTTP.Header.Set("User-Agent", test.agent)
			r.Settings.IsSingleUser = test.isSingleUser
			replaceLoadsWithHooks(r)
			equal(t, "action", checkReplay(r, tableAt("a", 2), outcome.Note{UUID: "a"}).Action, test.want)
		})
	}
	withCatalog(t, "a refreshed token loads a namespace with the same properties", func(t *testing.T, c *catalog) {
		const created = `{"namespace":["n"],"properties":{"owner":"alice"}}`
		c.tables["/namespaces/n"] = created
		r := c.receive("createNamespace", created)
		r.HTTP.Header.Set("Authorization", "Bearer alice-2")
		equal(t, "action", checkReplay(r, created, outcome.Note{}).Action, verdict.Replay)
	})
}

func TestReplayOfDropAfterUnusualLoadStatus(t *testing.T) {
	for name, test := range map[string]struct {
		loadStatus   int
		hasPrincipal bool
		want         verdict.Action
		wantStatus   int
	}{
		"authentication rejects the token with 400": {loadStatus: 400, want: verdict.StateUnknown},
		"the session has timed out":                 {loadStatus: 419, want: verdict.Refuse, wantStatus: 419},
		"an authenticated caller is redirected":     {loadStatus: 307, hasPrincipal: true, want: verdict.Replay},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			c.status = test.loadStatus
			r := c.receive("dropTable", "")
			r.Position.Layer = entry.InMiddleware
			r.Subrequests.Position = r.Position
			var note outcome.Note
			if test.hasPrincipal {
				authenticateAsAlice(r)
			} else {
				note.Credentials = binding.Digest("key", r.Caller.Credentials()...)
			}

			got := checkReplayOf(r, 204, "", note)
			equal(t, "action", got.Action, test.want)
			equal(t, "status", got.Status, test.wantStatus)
		})
	}
}

func TestReplayToDuckDBWithoutReadPermission(t *testing.T) {
	retry := func(c *catalog, operation, body string) recovery.ReplayCheck {
		c.status = http.StatusForbidden
		r := c.receive(operation, body)
		r.HTTP.Header.Set("User-Agent", duckDB)
		authenticateAsAlice(r)
		return checkReplayOf(r, 200, tableAt("a", 2), outcome.Note{UUID: "a"})
	}
	withCatalog(t, "a commit succeeds without metadata", func(t *testing.T, c *catalog) {
		wantSuccess(t, retry(c, "updateTable", commit).Success, "{}")
	})
	withCatalog(t, "a creation is rejected", func(t *testing.T, c *catalog) {
		equal(t, "status", retry(c, "createTable", `{"name":"t"}`).Status, http.StatusForbidden)
	})
}
