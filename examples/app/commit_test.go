package main

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/manual"
)

// TestManualShowsTheCommit ties the manual to the code that the other tests in this file run.
func TestManualShowsTheCommit(t *testing.T) {
	t.Parallel()
	section := manual.Between(t, manual.Read(t, "../../docs/library", "handlers.md"), "\n### Commits\n", "\n### ")
	source := manual.Read(t, ".", "commit.go")
	for _, name := range []string{"updateTable", "save"} {
		start := "func (s *store) " + name + "("
		if function := start + manual.Between(t, source, start, "\n}\n") + "\n}\n"; !strings.Contains(section, function) {
			t.Errorf("the section Commits doesn't show this:\n%s", function)
		}
	}
}

func create(namespace, name string) string {
	return fmt.Sprintf(`POST /namespaces/%s/tables {"name":%q,"schema":{"type":"struct","fields":[]}}`, namespace, name)
}

// createStaged returns the commit that creates b.u with one property. id is a digit of its UUID.
func createStaged(id int, property string) string {
	return fmt.Sprintf(`POST /namespaces/b/tables/u {"requirements":[{"type":"assert-create"}],"updates":[
		{"action":"assign-uuid","uuid":"00000000-0000-4000-8000-00000000000%d"},
		{"action":"add-schema","schema":{"type":"struct","schema-id":0,"fields":[]}},
		{"action":"set-current-schema","schema-id":-1},
		{"action":"add-spec","spec":{"spec-id":0,"fields":[]}},
		{"action":"set-default-spec","spec-id":-1},
		{"action":"add-sort-order","sort-order":{"order-id":0,"fields":[]}},
		{"action":"set-default-sort-order","sort-order-id":-1},
		{"action":"set-location","location":"LOCATION"},
		{"action":"set-properties","updates":{%q:"set"}}]}`, id, property)
}

// setProperty returns a commit to a.t that requires only the table's UUID.
func setProperty(name string) string {
	return fmt.Sprintf(`POST /namespaces/a/tables/t {"requirements":[{"type":"assert-table-uuid","uuid":"UUID"}],
		"updates":[{"action":"set-properties","updates":{%q:"set"}}]}`, name)
}

// appendSnapshot returns a commit that adds the first snapshot of a.t.
func appendSnapshot(id int) string {
	return fmt.Sprintf(`POST /namespaces/a/tables/t {"requirements":[{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":null}],
		"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":%d,"sequence-number":1,"timestamp-ms":NOW,
			"manifest-list":"LOCATION/%[1]d.avro","summary":{"operation":"append"}}},
		{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%[1]d}]}`, id)
}

func setNamespaceProperty(name string) string {
	return fmt.Sprintf(`POST /namespaces/b/properties {"updates":{%q:"set"}}`, name)
}

// rename returns a request that renames a.t.
func rename(namespace, name string) string {
	return fmt.Sprintf(`POST /tables/rename {"source":{"namespace":["a"],"name":"t"},"destination":{"namespace":[%q],"name":%q}}`,
		namespace, name)
}

const (
	dropTable     = "DELETE /namespaces/a/tables/t"
	dropNamespace = "DELETE /namespaces/b"
)

// races lists requests that arrive between the reads and the write of a first request. Each outcome
// gives the statuses, beginning with that of the first request, and then what the catalog contains.
// The first request holds its locks in transactional mode, and is overtaken in two-phase mode.
var races = []struct {
	name, first             string
	others                  []string
	transactional, twoPhase string
}{
	{"commit, commit", setProperty("x"), []string{setProperty("y")}, "[200 200] a.t[x y]", "[200 200] a.t[x y]"},
	{"append, commit", appendSnapshot(1), []string{setProperty("y")}, "[200 200] a.t[y 1]", "[200 200] a.t[y 1]"},
	{"commit, append", setProperty("x"), []string{appendSnapshot(2)}, "[200 200] a.t[x 2]", "[200 200] a.t[x 2]"},
	{"append, append", appendSnapshot(1), []string{appendSnapshot(2)}, "[200 409] a.t[1]", "[409 200] a.t[2]"},
	{"append, duplicate", appendSnapshot(1), []string{appendSnapshot(1)}, "[200 200] a.t[1]", "[200 200] a.t[1]"},
	{"commit, duplicate", setProperty("x"), []string{setProperty("x")}, "[200 200] a.t[x]", "[200 200] a.t[x]"},
	{
		"append, duplicate and commit", appendSnapshot(1),
		[]string{appendSnapshot(1), setProperty("y")},
		"[200 200 200] a.t[y 1]", "[200 200 200] a.t[y 1]",
	},
	{"commit, drop", setProperty("x"), []string{dropTable}, "[200 204]", "[404 204]"},
	{"commit, rename", setProperty("x"), []string{rename("b", "u")}, "[200 204] b.u[x]", "[404 204] b.u[]"},
	{
		"commit, drop and create", setProperty("x"),
		[]string{dropTable, create("a", "t")},
		"[200 204 200] a.t[]", "[409 204 200] a.t[]",
	},
	{
		"commit, rename and create", setProperty("x"),
		[]string{rename("b", "u"), create("a", "t")},
		"[200 204 200] a.t[] b.u[x]", "[409 204 200] a.t[] b.u[]",
	},

	{"staged, staged", createStaged(1, "x"), []string{createStaged(2, "y")}, "[200 409] a.t[] b.u[x]", "[409 200] a.t[] b.u[y]"},
	{"staged, duplicate", createStaged(1, "x"), []string{createStaged(1, "x")}, "[200 200] a.t[] b.u[x]", "[200 200] a.t[] b.u[x]"},
	{"staged, create", createStaged(1, "x"), []string{create("b", "u")}, "[200 409] a.t[] b.u[x]", "[409 200] a.t[] b.u[]"},
	{"staged, rename", createStaged(1, "x"), []string{rename("b", "u")}, "[200 409] a.t[] b.u[x]", "[409 204] b.u[]"},
	{"staged, drop namespace", createStaged(1, "x"), []string{dropNamespace}, "[200 409] a.t[] b.u[x]", "[404 204] a.t[]"},
	{"create, staged", create("b", "u"), []string{createStaged(2, "y")}, "[200 409] a.t[] b.u[]", "[409 200] a.t[] b.u[y]"},
	{"create, drop namespace", create("b", "u"), []string{dropNamespace}, "[200 409] a.t[] b.u[]", "[404 204] a.t[]"},

	{"rename, commit", rename("b", "u"), []string{setProperty("y")}, "[204 404] b.u[]", "[204 200] b.u[y]"},
	{"rename, create", rename("b", "u"), []string{create("b", "u")}, "[204 409] b.u[]", "[409 200] a.t[] b.u[]"},
	{"rename, drop", rename("b", "u"), []string{dropTable}, "[204 404] b.u[]", "[404 204]"},
	{"rename, drop namespace", rename("b", "u"), []string{dropNamespace}, "[204 409] b.u[]", "[404 204] a.t[]"},
	{"drop, rename", dropTable, []string{rename("b", "u")}, "[204 404]", "[404 204] b.u[]"},
	{"drop namespace twice", dropNamespace, []string{dropNamespace}, "[204 404] a.t[]", "[404 204] a.t[]"},
	{
		"namespace properties", setNamespaceProperty("x"),
		[]string{setNamespaceProperty("y")},
		"[200 200] a.t[] b[x y]", "[200 200] a.t[] b[x y]",
	},
}

func TestConcurrentChanges(t *testing.T) {
	t.Parallel()
	transactional, twoPhase := newNodes(t)
	for _, sendsKey := range []bool{false, true} {
		transactional.sendsKey, twoPhase.sendsKey = sendsKey, sendsKey
		for _, race := range races {
			run := func(mode string, n node, want string) {
				t.Run(fmt.Sprintf("%s/%s/key=%t", mode, race.name, sendsKey), func(t *testing.T) {
					fill := n.prepare(t)
					var others []string
					for _, request := range race.others {
						others = append(others, fill(request))
					}
					statuses := n.race(t, fill(race.first), others)
					if got := fmt.Sprint(statuses) + n.content(t); got != want {
						t.Errorf("got %s, want %s", got, want)
					}
				})
			}
			run("transactional", transactional, race.transactional)
			run("two-phase", twoPhase, race.twoPhase)
		}
	}
}

// While a server switches modes, a two-phase node can take a name that a transaction has reserved.
func TestDuplicateCreationAcrossModes(t *testing.T) {
	t.Parallel()
	transactional, twoPhase := newNodes(t)
	request := twoPhase.prepare(t)(createStaged(1, "x"))
	resumeWinner := twoPhase.pause(t, request)
	resumeLoser := transactional.pause(t, request)
	statuses := []int{resumeWinner(), resumeLoser()}
	if got, want := fmt.Sprint(statuses)+twoPhase.content(t), "[200 200] a.t[] b.u[x]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCommitGivesUpAfterRepeatedConflicts(t *testing.T) {
	t.Parallel()
	_, n := newNodes(t)
	fill := n.prepare(t)
	var winners []string
	w := n.send(fill(appendSnapshot(1)), func() {
		winners = append(winners, fmt.Sprint("p", len(winners)))
		n.send(fill(setProperty(winners[len(winners)-1])), nil)
	})
	if w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" || len(winners) != maxRounds {
		t.Errorf("commit returned %s after %d rounds, want 503 with Retry-After after %d", describe(w), len(winners), maxRounds)
	}
	slices.Sort(winners)
	if got, want := n.content(t), fmt.Sprint(" a.t", winners); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A failed UPDATE may have been applied, so it must not count as a lost round.
func TestDatabaseErrorEndsTheCommit(t *testing.T) {
	t.Parallel()
	transactional, twoPhase := newNodes(t)
	fill := twoPhase.prepare(t)
	if _, err := twoPhase.db.ExecContext(t.Context(), "ALTER TABLE tables ADD CHECK (false) NOT VALID"); err != nil {
		t.Fatal(err)
	}
	for _, n := range []node{transactional, twoPhase} {
		for _, request := range []string{appendSnapshot(1), createStaged(1, "x")} {
			writes := 0
			w := n.send(fill(request), func() { writes++ })
			if w.Code != http.StatusInternalServerError || writes != 1 {
				t.Errorf("commit returned %s after %d writes, want 500 after 1", describe(w), writes)
			}
		}
	}
}

type loadedTable struct {
	Metadata struct {
		UUID       string `json:"table-uuid"`
		UpdatedAt  int64  `json:"last-updated-ms"`
		Location   string
		Properties map[string]string
		Snapshots  []struct {
			ID int64 `json:"snapshot-id"`
		}
	}
}

func (n node) load(t *testing.T, namespace, name string) loadedTable {
	t.Helper()
	w := n.send("GET /namespaces/"+namespace+"/tables/"+name, nil)
	if w.Code != http.StatusOK {
		t.Fatalf("loading %s.%s returned %s, want 200", namespace, name, describe(w))
	}
	return testkit.Decode[loadedTable](t, w.Body.String())
}

// prepare resets the catalog. fill replaces a request's placeholders with the values of table a.t.
func (n node) prepare(t *testing.T) (fill func(request string) string) {
	t.Helper()
	n.reset(t)
	m := n.load(t, "a", "t").Metadata
	return strings.NewReplacer("UUID", m.UUID, "LOCATION", m.Location, "NOW", fmt.Sprint(m.UpdatedAt)).Replace
}

// content lists each table with the properties and snapshots that the test added, and then each
// namespace that has properties.
func (n node) content(t *testing.T) string {
	t.Helper()
	var tables []table
	if err := n.db.NewSelect().Model(&tables).Order("namespace", "name").Scan(t.Context()); err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for _, row := range tables {
		m := n.load(t, row.Namespace[0], row.Name).Metadata
		maps.DeleteFunc(m.Properties, func(_, value string) bool { return value != "set" })
		changes := slices.Sorted(maps.Keys(m.Properties))
		for _, snapshot := range m.Snapshots {
			changes = append(changes, fmt.Sprint(snapshot.ID))
		}
		fmt.Fprint(&text, " ", row.String(), changes)
	}

	var namespaces []namespace
	if err := n.db.NewSelect().Model(&namespaces).Where("properties <> '{}'").Order("levels").Scan(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, row := range namespaces {
		fmt.Fprint(&text, " ", row.Levels[0], slices.Sorted(maps.Keys(row.Properties)))
	}
	return text.String()
}
