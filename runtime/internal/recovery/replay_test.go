package recovery_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// checkReplay stores a response to Alice and decides whether r may replay it.
func checkReplay(r *recovery.Recovery, body string, note outcome.Note) recovery.ReplayCheck {
	stored := outcome.New(200, http.Header{})
	outcome.SetBody(stored, []byte(body))
	note.Credentials = binding.Digest("key", "authorization\nBearer alice")
	note.AddTo(stored)
	return r.CheckReplay(&recovery.History{Key: "key"}, stored)
}

func TestReplayAuthorization(t *testing.T) {
	for name, test := range map[string]struct {
		caller, uuid string
		loadStatus   int
		want         verdict.Action
	}{
		"the first caller":            {"alice", "b", 0, verdict.Replay},
		"a reader of the same table":  {"bob", "a", 0, verdict.Replay},
		"no reader of another table":  {"bob", "b", 0, verdict.StateUnknown},
		"no caller without the right": {"alice", "a", 403, verdict.Refuse},
		"no caller during an outage":  {"alice", "a", 500, verdict.TryLater},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			c.tables[table] = tableAt(test.uuid, 1)
			c.status = test.loadStatus
			r := c.receive("createTable", `{"name":"t"}`)
			r.HTTP.Header.Set("Authorization", "Bearer "+test.caller)
			equal(t, "action", checkReplay(r, tableAt("a", 1), outcome.Note{UUID: "a"}).Action, test.want)
			_, isAllowed := r.MayGetResult()
			equal(t, "MayGetResult", isAllowed, test.loadStatus == 0)
		})
	}
}

func TestReplayRenewsCredentialsOnlyForSameTable(t *testing.T) {
	withSecret := func(uuid, secret string) string {
		return `{"config":{"s3.secret-access-key":"` + secret + `"},` + tableAt(uuid, 1)[1:]
	}
	withCatalog(t, "createTable", func(t *testing.T, c *catalog) {
		r := c.receive("createTable", `{"name":"t"}`)
		var note outcome.Note
		response := []byte(withSecret("a", "expired"))
		safe, _, _ := r.Redact(response, nil, &note)
		equal(t, "note", note, outcome.Note{UUID: "a", HadSecrets: true})
		equal(t, "the secret is stored", strings.Contains(string(safe), "expired"), false)

		c.tables[table] = withSecret("a", "new")
		wantSuccess(t, checkReplay(r, string(safe), note).Success, c.tables[table])
		c.tables[table] = withSecret("b", "new")
		equal(t, "action for another table", checkReplay(r, string(safe), note).Action, verdict.NotReplayable)
	})
}

func TestLargeMetadataIsOmittedIfReloadable(t *testing.T) {
	withCatalog(t, "updateTable", func(t *testing.T, c *catalog) {
		large := []byte(tableAt("a", 2) + strings.Repeat(" ", 32<<10))
		for _, canSend := range []bool{true, false} {
			r := c.receive("updateTable", commit)
			r.Position.CanSend = canSend
			_, _, omit := r.Redact(large, nil, &outcome.Note{})
			equal(t, "omit", omit, canSend)
		}

		r := c.receive("updateTable", commit)
		r.Settings.MaxStoredMetadata = int64(len(large))
		_, _, omit := r.Redact(large, nil, &outcome.Note{})
		equal(t, "omit under a higher limit", omit, false)
		r.Settings.MaxStoredBody = int64(len(large)) - 1
		_, _, omit = r.Redact(large, nil, &outcome.Note{})
		equal(t, "omit above MaxStoredBody", omit, true)
	})
}

func TestReplayFailsWithoutNewCredentials(t *testing.T) {
	withCatalog(t, "the load returns no credentials", func(t *testing.T, c *catalog) {
		r := c.receive("createTable", `{"name":"t"}`)
		got := checkReplay(r, tableAt("a", 1), outcome.Note{UUID: "a", HadSecrets: true})
		equal(t, "action", got.Action, verdict.NotReplayable)
	})
}
