package catalog_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

const testUUID = "11111111-1111-4111-8111-111111111111"

// The errors for a commit that must be neither reapplied nor rejected.
const (
	notInEffect            = "CommitStateUnknownException: The table contains a snapshot from this commit or was created by it, but not all"
	transactionNotInEffect = "CommitStateUnknownException: This transaction was already applied, but some"
	mayHaveExpired         = "CommitStateUnknownException: This commit may already have been applied, but the history that would confirm it has expired"
	attemptWasLost         = "CommitStateUnknownException: An earlier attempt of this request was lost"
)

// firstCommit adds the first snapshot and sets the property a.
func firstCommit() string {
	return updateFrom("null", addSnapshot(1, "file:/none/1.avro"), setMain(1), setProperties(map[string]string{"a": "1"}))
}

// A client that loses the response of a commit may send the commit again without a key.
func TestRepeatedCommit(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	appendSecond := updateFrom("1", addSnapshot(2, "file:/none/2.avro"), setMain(2))
	replace := updateFrom("1", `{"action":"remove-snapshot-ref","ref-name":"main"}`,
		`{"action":"add-schema","schema":{"type":"struct","fields":[{"id":2,"name":"other","required":false,"type":"string"}]}}`,
		`{"action":"set-current-schema","schema-id":-1}`, addSnapshot(2, "file:/none/2.avro"), setMain(2))
	for name, c := range map[string]struct {
		between  string // a commit between the two requests
		repeated string // the second request, if it is not the same as the first
		want     outcome
	}{
		"immediately":                 {"", "", outcome{status: 200}},
		"after an append":             {appendSecond, "", outcome{status: 200}},
		"after an unrelated property": {setProperty("b", "2"), "", outcome{status: 200}},
		"replace table":               {replace, replace, outcome{status: 200}},
		"after its property changed":  {setProperty("a", "2"), "", serverError(notInEffect)},
		"after a rollback":            {update(`{"action":"remove-snapshot-ref","ref-name":"main"}`), "", serverError(notInEffect)},
		"other manifests":             {"", strings.Replace(firstCommit(), "1.avro", "other.avro", 1), serverError(notInEffect)},
		"another snapshot":            {"", updateFrom("null", addSnapshot(3, "file:/none/1.avro"), setMain(3)), outcome{status: 409}},
	} {
		t.Run(name, func(t *testing.T) {
			s := s
			s.t = t
			s.must(200, s.createTable(name))
			s.must(200, s.post(tablePath(name), firstCommit()))
			if c.between != "" {
				s.must(200, s.post(tablePath(name), c.between))
			}
			if c.repeated == "" {
				c.repeated = firstCommit()
			}
			before := s.must(200, s.get(tablePath(name)))
			repeated := s.mustBe(c.want, s.post(tablePath(name), c.repeated))
			if c.want.status == 200 && repeated.metadataLocation() != before.metadataLocation() {
				t.Errorf("the repeated commit returned %s, want the current metadata %s", repeated.metadataLocation(), before.metadataLocation())
			}
			if after := s.get(tablePath(name)); after.text != before.text {
				t.Errorf("the table changed from %s to %s", before.text, after.text)
			}
		})
	}
}

// createCommit returns the commit that creates a staged table.
func createCommit(uuid, location string) string {
	return `{"requirements":[{"type":"assert-create"}],"updates":[{"action":"assign-uuid","uuid":"` + uuid + `"},` +
		`{"action":"upgrade-format-version","format-version":2},{"action":"add-schema","schema":` + idSchema + `},` +
		`{"action":"set-current-schema","schema-id":-1},{"action":"add-spec","spec":{"spec-id":0,"fields":[]}},` +
		`{"action":"set-default-spec","spec-id":-1},{"action":"add-sort-order","sort-order":{"order-id":0,"fields":[]}},` +
		`{"action":"set-default-sort-order","sort-order-id":-1},{"action":"set-location","location":"` + location + `"},` +
		setProperties(map[string]string{"a": "1"}) + `,` + addSnapshot(1, "file:/none/1.avro") + `,` + setMain(1) + `]}`
}

func TestRepeatedCreate(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	body := createCommit(testUUID, s.warehouse+"/ns/t")
	created := s.must(200, s.post(tablePath("t"), body))
	if repeated := s.must(200, s.post(tablePath("t"), body)); repeated.metadataLocation() != created.metadataLocation() {
		t.Errorf("the repeated create returned %s, want the original metadata location", repeated.metadataLocation())
	}
	other := strings.NewReplacer(testUUID, "22222222-2222-4222-8222-222222222222", `-id":1,`, `-id":9,`).Replace(body)
	s.must(409, s.post(tablePath("t"), other))
	s.must(200, s.post(tablePath("t"), setProperty("a", "2")))
	s.mustFail(notInEffect, s.post(tablePath("t"), body))
}

// A table's UUID is no secret, because its default location contains it.
func TestRepeatedCreateNeedsPermissionToSeeTable(t *testing.T) {
	t.Parallel()
	// Everyone may create tables, and each principal also has the action that it is named after.
	rules := &authorizer{allow: func(principal string, a catalog.Access) (bool, error) {
		return principal == "owner" || a.Action == catalog.ActionCreate || string(a.Action) == principal, nil
	}}
	for name, c := range map[string]struct {
		mode   runtime.Mode
		isLost bool
	}{
		"keys ignored":  {},
		"transactional": {mode: runtime.ModeTransactional},
		"two-phase":     {mode: runtime.ModeTwoPhase},
		"lost attempt":  {mode: runtime.ModeTwoPhase, isLost: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := newConfig(t, catalog.Config{}, "sqlite")
			records := newRecords(t, config.DB, c.mode)
			if c.isLost {
				records = lostAttempts{records}
			}
			h, _ := newHandler(t, config, c.mode, records, rules)
			s := server{t: t}
			creation := createCommit(testUUID, config.Warehouse+"/ns/t")
			onlyUUID := `{"requirements":[{"type":"assert-create"}],"updates":[{"action":"assign-uuid","uuid":"` + testUUID + `"}]}`
			s.must(200, send(h, "owner", "POST", "/v1/namespaces", `{"namespace":["ns"]}`))
			s.must(200, send(h, "owner", "POST", tablePath("t"), creation))

			for principal, want := range map[string]outcome{
				"read": {status: 200}, "write": {status: 200}, "create": serverError("CommitStateUnknownException"),
			} {
				for _, body := range []string{creation, onlyUUID} {
					key := newKey()
					for _, headers := range [][]string{nil, nil, key, key} {
						if r := send(h, principal, "POST", tablePath("t"), body, headers...); !want.matches(r) {
							t.Errorf("%s with headers %q: got %d %s, want %v", principal, headers, r.status, r.text, want)
						}
					}
				}
			}

			if c.mode != "" && !c.isLost { // a key still gets its creator the original response
				own, key := createCommit("2"+testUUID[1:], config.Warehouse+"/ns/own"), newKey()
				original := s.must(200, send(h, "create", "POST", tablePath("own"), own, key...))
				s.must(200, send(h, "owner", "POST", tablePath("own"), setProperty("later", "private")))
				replay := s.must(200, send(h, "create", "POST", tablePath("own"), own, key...))
				if toJSON(replay.metadata()) != toJSON(original.metadata()) || replay.metadataLocation() != original.metadataLocation() {
					t.Errorf("the retry got %s, want the original response %s", replay.text, original.text)
				}
			}
		})
	}
}

// The catalog recognises a repeated transaction by the snapshot that it added to one of its
// tables.
func TestRepeatedTransaction(t *testing.T) {
	t.Parallel()
	s := start(t, catalog.Config{}).withNamespace()
	for name, order := range map[string][2]string{"snapshot first": {"data", "flag"}, "snapshot last": {"flag", "data"}} {
		t.Run(name, func(t *testing.T) {
			s := s
			s.t = t
			commits := map[string]string{
				"data": appendSnapshot(1),
				"flag": strings.Replace(setProperty("a", "1"), "[]", `[{"type":"assert-current-schema-id","current-schema-id":0}]`, 1),
			}
			var changes []string
			for _, table := range order {
				s.must(200, s.createTable(name+" "+table))
				changes = append(changes, tableChange(name+" "+table, commits[table]))
			}
			s.must(204, s.commitTransaction(changes))
			data := s.get(tablePath(name + " data")).metadataLocation()
			s.must(204, s.commitTransaction(changes))
			// Another client changes the property. The transaction must not change it back.
			changed := s.must(200, s.post(tablePath(name+" flag"), setProperty("a", "2"))).metadataLocation()
			s.mustFail(transactionNotInEffect, s.commitTransaction(changes))
			// The requirement of the table without a snapshot fails.
			s.must(200, s.post(tablePath(name+" flag"), update(`{"action":"add-schema","schema":`+
				`{"type":"struct","fields":[{"id":2,"name":"b","required":false,"type":"long"}]}}`, `{"action":"set-current-schema","schema-id":-1}`)))
			s.mustFail(transactionNotInEffect, s.commitTransaction(changes))
			if now := s.get(tablePath(name + " data")).metadataLocation(); now != data {
				t.Errorf("the table with the snapshot changed from %s to %s", data, now)
			}
			if log := s.get(tablePath(name + " flag")).metadata()["metadata-log"]; !strings.Contains(toJSON(log), changed) {
				t.Errorf("the property was changed back: %v", log)
			}
		})
	}
}

// addColumn returns a commit that adds a second column to a new table, with DuckDB's requirements.
func addColumn(name string) string {
	schema := strings.Replace(idSchema, "}]", `},{"id":2,"name":"`+name+`","required":false,"type":"string"}]`, 1)
	return `{"requirements":[{"type":"assert-current-schema-id","current-schema-id":0}],"updates":[` +
		`{"action":"add-schema","schema":` + schema + `},{"action":"set-current-schema","schema-id":-1}]}`
}

// The new column's requirement fails on a resend, and the second node doesn't remember the
// transaction. DuckDB keeps its files only after a success.
func TestTransactionWithNewColumnResentToAnotherNode(t *testing.T) {
	t.Parallel()
	config := newConfig(t, catalog.Config{}, "sqlite")
	first := startServer(t, config, "").withNamespace()
	unguarded, err := catalog.New(config)
	if err != nil {
		t.Fatal(err)
	}
	nodes := map[string]http.Handler{"nil guard": generated.Handler(unguarded.API(), nil)}
	for _, mode := range modes {
		nodes["mode "+string(mode)], _ = newHandler(t, config, mode, newRecords(t, config.DB, mode), nil)
	}
	success, unknown := outcome{status: 204}, serverError(transactionNotInEffect)
	for name, c := range map[string]struct {
		isColumnLast        bool
		method, table, body string // a request before the resend, if any
		want                outcome
	}{
		"column first":     {want: success},
		"column last":      {isColumnLast: true, want: success},
		"another append":   {method: "POST", table: "data", body: appendAfter(1, 2, 2), want: success},
		"another property": {method: "POST", table: "altered", body: setProperty("a", "1"), want: success},
		"column renamed":   {method: "POST", table: "altered", body: strings.Replace(addColumn("other"), `-id":0}`, `-id":1}`, 1), want: unknown},
		"schema restored":  {method: "POST", table: "altered", body: update(`{"action":"set-current-schema","schema-id":0}`), want: unknown},
		"append undone":    {method: "POST", table: "data", body: update(`{"action":"remove-snapshot-ref","ref-name":"main"}`), want: unknown},
		"table dropped":    {method: "DELETE", table: "altered", want: unknown},
	} {
		t.Run(name, func(t *testing.T) {
			s := first
			s.t = t
			s.must(200, s.createTable(name+" altered"))
			s.must(200, s.createTable(name+" data"))
			changes := []string{tableChange(name+" altered", addColumn("note")), tableChange(name+" data", appendSnapshot(1))}
			if c.isColumnLast {
				slices.Reverse(changes)
			}
			s.must(204, s.commitTransaction(changes))
			if c.method != "" {
				if r := s.do(c.method, tablePath(name+" "+c.table), c.body); r.status/100 != 2 {
					t.Fatalf("%s returned %d %s, want a success", c.method, r.status, r.text)
				}
			}

			files := s.metadataFiles()
			for node, h := range nodes {
				if r := send(h, "", "POST", "/v1/transactions/commit", `{"table-changes":[`+strings.Join(changes, ",")+`]}`); !c.want.matches(r) {
					t.Errorf("%s: got %d %s, want %v", node, r.status, r.text, c.want)
				}
			}
			if added := len(s.metadataFiles()) - len(files); added != 0 {
				t.Errorf("the resends left %d metadata files, want none", added)
			}
		})
	}
}

// A restore would mistake the intermediate file for the table's newest version.
func TestRepeatedTransactionThatChangesTableTwiceLeavesNoFile(t *testing.T) {
	onSQLite(t, catalog.Config{}, func(t *testing.T, s server) {
		s.must(200, s.createTable("a"))
		s.must(200, s.createTable("b"))
		changes := []string{tableChange("a", appendSnapshot(1)), tableChange("b", setProperty("k", "1")), tableChange("b", setProperty("k", "2"))}
		s.must(204, s.commitTransaction(changes))
		files := s.metadataFiles()

		s.must(204, s.commitTransaction(changes)) // the handler rolls back, and the guard checks the tables
		testkit.Wait(t, "the intermediate file's deletion", func() bool { return slices.Equal(s.metadataFiles(), files) })
	})
}

// A commit that is sent several times at once is applied once, and every response is a success.
func TestConcurrentRepeatedCommits(t *testing.T) {
	onAllDatabases(t, modes[:1], func(t *testing.T, s server) {
		s.must(200, s.createTable("t"))
		for _, r := range concurrently(8, func(int) response { return s.post(tablePath("t"), appendSnapshot(1)) }) {
			s.must(200, r)
		}
		if log := s.get(tablePath("t")).metadata()["metadata-log"].([]any); len(log) != 1 {
			t.Errorf("%d commits were applied, want 1", len(log))
		}
	})
}

// lostAttempts is a store in which every key has an earlier attempt with an unknown outcome.
type lostAttempts struct{ store.Store }

func (s lostAttempts) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	reservation, err := s.Store.Reserve(ctx, claim)
	reservation.TakenOver = reservation.Acquired
	return reservation, err
}

// In two-phase mode, the catalog determines whether a commit's lost attempt was applied.
func TestReconcile(t *testing.T) {
	t.Parallel()
	config := newConfig(t, catalog.Config{}, "sqlite")
	handler, _ := newHandler(t, config, runtime.ModeTwoPhase, lostAttempts{newRecords(t, nil, runtime.ModeTwoPhase)}, nil)
	post := func(path, body string) response { return send(handler, "", "POST", path, body, newKey()...) }
	// These requests have no key, because a creation does not run after a lost attempt that nobody has observed.
	send(handler, "", "POST", "/v1/namespaces", `{"namespace":["ns"]}`)
	uuid, _ := send(handler, "", "POST", tablesPath, newTable("t")).metadata()["table-uuid"].(string)

	assertUUID := func(uuid, commit string) string {
		return strings.Replace(commit, `[{`, `[{"type":"assert-table-uuid","uuid":"`+uuid+`"},{`, 1)
	}
	appended := assertUUID(uuid, appendSnapshot(1))
	late := appendSnapshot(7)
	second := updateFrom("1", addSnapshot(2, "file:/none/2.avro"), setMain(2))
	third := updateFrom("2", addSnapshot(3, "file:/none/3.avro"), setMain(3), `{"action":"remove-snapshots","snapshot-ids":[1,2]}`)
	transaction := func(commit string) string { return `{"table-changes":[` + tableChange("t", commit) + `]}` }
	withoutSnapshot := assertUUID(uuid, updateFrom("null", setProperties(map[string]string{"a": "1"})))
	for _, c := range []struct {
		name, path, body string
		want             outcome
	}{
		{"create the table again", tablesPath, newTable("t"), serverError(attemptWasLost)},
		{"first commit", tablePath("t"), appended, outcome{status: 200}},
		{"commit that was applied", tablePath("t"), appended, outcome{status: 200}},
		{"transaction that was applied", "/v1/transactions/commit", transaction(appended), outcome{status: 204}},
		{"commit that was not applied", tablePath("t"), assertUUID(uuid, late), outcome{status: 409}},
		{"transaction that was not applied", "/v1/transactions/commit", transaction(assertUUID(uuid, late)), outcome{status: 409}},
		{"commit that asserts no UUID", tablePath("t"), late, serverError(attemptWasLost)},
		{"commit to a table that had this name", tablePath("t"), assertUUID(testUUID, late), serverError(attemptWasLost)},
		{"commit without a snapshot", tablePath("t"), withoutSnapshot, serverError(attemptWasLost)},
		{"commit to a table that is missing", tablePath("u"), appended, serverError(attemptWasLost)},
		{"second commit", tablePath("t"), second, outcome{status: 200}},
		{"commit that expires the first snapshots", tablePath("t"), third, outcome{status: 200}},
		{"commit whose snapshot is expired", tablePath("t"), appended, outcome{status: 200}},
		{"commit before which others were expired", tablePath("t"), strings.ReplaceAll(appended, `"snapshot-id":1,`, `"snapshot-id":8,`), outcome{status: 409}},
		{"create with the UUID of another table", tablePath("t"), createCommit(testUUID, "file:/none"), serverError(attemptWasLost)},
	} {
		if r := post(c.path, c.body); !c.want.matches(r) {
			t.Errorf("%s: POST returned %d %s, want %v", c.name, r.status, r.text, c.want)
		}
	}
}
