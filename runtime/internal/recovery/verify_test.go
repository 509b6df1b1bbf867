package recovery_test

import (
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

func TestResponseToUnconfirmedAttempt(t *testing.T) {
	const setProperty = `{"updates":{"k":"v"}}`
	withProperty := loadResult{status: 200, body: `{"properties":{"k":"v"}}`}
	for name, test := range map[string]struct {
		operation, body string
		attempt         recovery.Attempt
		isKeyStale      bool
		before, after   loadResult
		want            verdict.Action
	}{
		"a concurrent writer makes the rejected change": {
			operation: "updateProperties", body: setProperty, attempt: recovery.Attempt{Status: 403},
			before: anyNamespace, after: withProperty, want: verdict.Keep,
		},
		"a concurrent writer makes the change marked as not applied": {
			operation: "updateProperties", body: setProperty, attempt: recovery.Attempt{Status: 500, IsMarkedNotApplied: true},
			before: anyNamespace, after: withProperty, want: verdict.Keep,
		},
		"a silent handler drops the table": {
			operation: "dropTable", attempt: noResponse,
			before: oldTable, after: noObject, want: verdict.Keep,
		},
		"a silent handler creates the namespace": {
			operation: "createNamespace", body: `{"namespace":["n"]}`, attempt: noResponse,
			before: noObject, after: anyNamespace, want: verdict.Keep,
		},
		"a silent handler doesn't apply the commit": {
			operation: "updateTable", body: commit, attempt: noResponse,
			before: oldTable, after: oldTable, want: verdict.StateUnknown,
		},
		"an applied commit is rejected after its record has expired": {
			operation: "updateTable", body: commit, attempt: recovery.Attempt{Status: 403, IsRefusalOfCaller: true},
			isKeyStale: true, after: loadResult{status: 200, body: tableAt("a", 2)}, want: verdict.StateUnknown,
		},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			h := &recovery.History{Key: "key"}
			r := c.receive(test.operation, test.body)
			r.Position.Entry.Server = test.before
			r.TakePreImage(h, true)
			r.Position.Entry.Server = test.after
			got, isCommit := r.Verify(h, test.attempt, !test.isKeyStale)
			if isCommit {
				got = r.CheckCommit(test.attempt, !test.isKeyStale)
			}
			equal(t, "action", got.Action, test.want)
		})
	}
}

func TestSuccessBehindTimeoutNeedsConfirmation(t *testing.T) {
	afterCommit := loadResult{status: 200, body: tableAt("a", 2)}
	for name, test := range map[string]struct {
		operation, body, response string
		load                      loadResult
		isKeyless, isOnGroup      bool
		want                      bool
	}{
		"a scan plan":                   {operation: "planTableScan", load: loadFails, want: true},
		"an applied commit":             {operation: "updateTable", body: commit, load: afterCommit, want: true},
		"a rolled-back keyless commit":  {operation: "updateTable", body: commit, load: oldTable, isKeyless: true},
		"a keyless rename":              {operation: "renameTable", body: rename, load: noObject, isKeyless: true, want: true},
		"an applied drop":               {operation: "dropTable", load: noObject, want: true},
		"a rolled-back drop":            {operation: "dropTable", load: oldTable},
		"a drop or a concurrent rename": {operation: "dropTable", load: noObject, isOnGroup: true},
		"a rolled-back namespace":       {operation: "createNamespace", body: `{"namespace":["n"]}`, load: noObject},
		"a concurrent writer's namespace": {
			operation: "createNamespace", body: `{"namespace":["n"],"properties":{"k":"v"}}`,
			response: `{"namespace":["n"],"properties":{"k":"v"}}`, load: anyNamespace,
		},
		"a registered table that has a newer commit": {
			operation: "registerTable", body: `{"name":"t","metadata-location":"a-1.json"}`,
			response: tableAt("a", 1), load: afterCommit, want: true,
		},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			r := c.receive(test.operation, test.body)
			r.Position.Entry.Server = test.load
			r.Position.Inner = &entry.Point{Server: test.load, Request: r.HTTP}
			r.Position.IsInnerDirect = !test.isOnGroup
			r.Subrequests.Position = r.Position
			h := &recovery.History{Key: "key"}
			if test.isKeyless {
				h = nil
			}
			reported := recovery.Attempt{Status: 200, Succeeded: true, Body: []byte(test.response)}
			equal(t, "ShowsSuccess", r.ShowsSuccess(h, reported, 0), test.want)
		})
	}
}
