package recovery_test

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// tableAfterExpiry returns a table that has lost the snapshots that would show commit.
func tableAfterExpiry(location string) string {
	return `{"metadata":{"format-version":2,"table-uuid":"a","location":"` + location + `","last-updated-ms":1,
		"current-snapshot-id":9,"snapshots":[{"snapshot-id":9,"parent-snapshot-id":8,"sequence-number":9}]},
		"metadata-location":"9.json"}`
}

// inFormatV1 converts a table or commit to format version 1, which has no sequence numbers.
func inFormatV1(text string) string {
	text = strings.Replace(text, `"format-version":2`, `"format-version":1`, 1)
	return regexp.MustCompile(`,"(last-)?sequence-number":\d+`).ReplaceAllString(text, "")
}

// logSearchError rules out a change unless its table's location is "applied".
type logSearchError struct{}

func (logSearchError) Error() string { return "conflict" }

func (logSearchError) RulesOut(_ context.Context, _, metadata []byte) bool {
	return !strings.Contains(string(metadata), `"location":"applied"`)
}

func TestLogsOfEveryTableMustRuleOutTransaction(t *testing.T) {
	for name, test := range map[string]struct {
		body string
		want verdict.Action
	}{
		"no log shows it":           {body: transactionWith("n", "clean", commit), want: verdict.Keep},
		"one change adds no files":  {body: transactionWith("n", "u", ownerCommit), want: verdict.Keep},
		"the second table shows it": {body: transactionWith("n", "u", commit), want: verdict.StateUnknown},
		"two tables share a name":   {body: transactionWith("m", "t", commit), want: verdict.StateUnknown},
		"one table was renamed":     {body: transactionWith("n", "gone", commit), want: verdict.StateUnknown},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			c.tables[table] = tableAfterExpiry("t")
			c.tables["/namespaces/n/tables/clean"] = tableAfterExpiry("clean")
			c.tables["/namespaces/n/tables/u"] = tableAfterExpiry("applied")
			c.tables["/namespaces/m/tables/t"] = tableAfterExpiry("applied")
			r := c.receiveKeyless("", "commitTransaction", test.body)
			r.Settings.IsTransactional = true
			got := r.CheckCommit(recovery.Attempt{Status: 409, Logs: logSearchError{}}, false)
			equal(t, "action", got.Action, test.want)
		})
	}
}

func TestConflictAfterSnapshotExpiry(t *testing.T) {
	laterCommit := strings.Replace(commit, `"manifest-list"`, `"timestamp-ms":5,"manifest-list"`, 1)
	for name, test := range map[string]struct {
		body string
		logs recovery.LogSearcher
		want verdict.Action
	}{
		"the handler offers no logs":       {body: commit, want: verdict.StateUnknown},
		"the log shows the commit":         {body: commit, logs: logSearchError{}, want: verdict.StateUnknown},
		"all snapshots predate the commit": {body: laterCommit, want: verdict.Keep},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			c.tables[table] = tableAfterExpiry("applied")
			r := c.receiveKeyless("", "updateTable", test.body)
			equal(t, "action", r.CheckCommit(recovery.Attempt{Status: 409, Logs: test.logs}, false).Action, test.want)
		})
	}
}

// In format version 1, a table whose snapshots have expired looks the same as a stale one.
func TestConflictWithoutSequenceNumbers(t *testing.T) {
	body := inFormatV1(strings.Replace(commit, `"manifest-list"`, `"timestamp-ms":5,"manifest-list"`, 1))
	lacksParent := tableAfterExpiry("t")
	searched := recovery.Attempt{Status: 409, IsMarkedNotApplied: true, Logs: logSearchError{}}
	for name, test := range map[string]struct {
		loaded  string
		attempt recovery.Attempt
		want    verdict.Action
	}{
		"the handler searched the history":  {loaded: lacksParent, attempt: searched, want: verdict.Keep},
		"another node has applied it since": {loaded: tableAt("a", 2), attempt: searched, want: verdict.Succeed},
		"the handler only reports that it changed nothing": {
			loaded:  lacksParent,
			attempt: recovery.Attempt{Status: 409, IsMarkedNotApplied: true},
			want:    verdict.TryLater,
		},
		"the handler leaves the search to the guard": {
			loaded:  lacksParent,
			attempt: recovery.Attempt{Status: 409, Logs: logSearchError{}},
			want:    verdict.TryLater,
		},
	} {
		withCatalog(t, name, func(t *testing.T, c *catalog) {
			c.tables[table] = inFormatV1(test.loaded)
			got := c.receiveKeyless("", "updateTable", body).CheckCommit(test.attempt, false)
			equal(t, "action", got.Action, test.want)
		})
	}
}
