package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/runtime"
)

// commitLookup looks for a commit in its tables. It is safe for concurrent use.
type commitLookup struct {
	options *Options
	op      *runtime.Operation
	request *http.Request
	changes []tableChange // only those that a table can prove
	// isSafeToRepeat is true if the requirements of every change prevent a second application.
	isSafeToRepeat bool
}

// tableChange is the part of a commit for one table.
type tableChange struct {
	tableURL string
	commit   *commitcheck.Commit
}

// newCommitLookup returns nil if the body is invalid, or if no table can prove the commit.
func newCommitLookup(l *retryLoop, body []byte, separator string) *commitLookup {
	var transaction struct {
		Changes []json.RawMessage `json:"table-changes"`
	}
	if l.op.ID == updateTable {
		transaction.Changes = []json.RawMessage{body}
	} else if json.Unmarshal(body, &transaction) != nil {
		return nil
	}
	lookup := &commitLookup{options: l.options, op: l.op, request: l.request, isSafeToRepeat: true}
	for _, change := range transaction.Changes {
		commit, err := commitcheck.Parse(change)
		if err != nil {
			return nil
		}
		target := origin(l.request) + l.request.URL.EscapedPath()
		if l.op.ID == commitTransaction {
			path, ok := tablePath(change, separator)
			if !ok {
				return nil
			}
			target = strings.TrimSuffix(target, "/transactions/commit") + path
		}
		if query := l.request.URL.RawQuery; query != "" { // it may select the tenant
			target += "?" + query
		}
		lookup.isSafeToRepeat = lookup.isSafeToRepeat && commit.IsSafeToRepeat()
		if commit.IsRecognizable() {
			lookup.changes = append(lookup.changes, tableChange{target, commit})
		}
	}
	if len(lookup.changes) == 0 {
		return nil
	}
	return lookup
}

// tablePath returns the path, after the prefix, of the table in a change of a transaction.
func tablePath(change []byte, separator string) (string, bool) {
	var body struct {
		Identifier struct {
			Namespace []string
			Name      string
		}
	}
	if json.Unmarshal(change, &body) != nil || body.Identifier.Name == "" {
		return "", false
	}
	// Some servers read "+" as a space and others do not, so both are encoded.
	escape := func(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }
	namespace := strings.Join(body.Identifier.Namespace, cmp.Or(separator, "\x1f"))
	return "/namespaces/" + escape(namespace) + "/tables/" + escape(body.Identifier.Name), true
}

// finding is the state of a commit in all of its tables.
type finding struct {
	commitcheck.Result
	table loadedTable // the last one
}

// look loads the tables. The state is unknown unless all of them agree, because some catalogs
// apply a transaction table by table. The result is then Partial if any table has its change.
func (l *commitLookup) look(ctx context.Context) (finding, error) {
	var found, unknown finding
	agree := true
	for i, change := range l.changes {
		table, err := l.loadTable(ctx, change.tableURL)
		if err != nil {
			return unknown, fmt.Errorf("loading the table: %w", err)
		}
		result, err := change.commit.Check(table.Metadata)
		if err != nil {
			return unknown, err
		}
		unknown.Partial = unknown.Partial || result.Partial || result.State == commitcheck.Applied
		agree = agree && (i == 0 || result.State == found.State && result.Partial == found.Partial)
		result.Superseded = result.Superseded || found.Superseded
		found = finding{result, table}
	}
	if !agree {
		return unknown, nil
	}
	return found, nil
}

// loadedTable has the members that the responses of loadTable and updateTable share.
type loadedTable struct {
	Location json.RawMessage `json:"metadata-location"`
	Metadata json.RawMessage `json:"metadata"`
}

func (t loadedTable) commitResponse() []byte {
	return fmt.Appendf(nil, `{"metadata-location":%s,"metadata":%s}`, t.Location, t.Metadata)
}

func (l *commitLookup) loadTable(ctx context.Context, target string) (table loadedTable, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, l.options.AttemptTimeout, timeoutError{l.options.AttemptTimeout})
	defer cancel()
	request, err := newRead(ctx, l.request, l.op, target)
	if err != nil {
		return table, err
	}
	request.Header.Set("Cache-Control", "no-cache")
	request.Header.Del("X-Iceberg-Access-Delegation") // storage credentials are slow to make
	response, err := l.options.Base.RoundTrip(request)
	if err != nil {
		return table, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, l.options.MaxBuffer))
	switch {
	case err != nil:
		return table, err
	case response.StatusCode != http.StatusOK:
		return table, newStatusError(response, text)
	case int64(len(text)) == l.options.MaxBuffer:
		return table, fmt.Errorf("the response has %d bytes or more", len(text))
	}
	if err := json.Unmarshal(text, &table); err != nil {
		return table, err
	}
	if len(table.Location) == 0 || string(table.Location) == "null" { // a staged table has the UUID of its commit
		return table, errors.New("the response has no metadata-location")
	}
	return table, nil
}
