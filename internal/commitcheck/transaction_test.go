package commitcheck_test

import (
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/commitcheck"
)

func changeTo(name, commit string) string {
	return with(`"identifier":{"namespace":["n"],"name":"`+name+`"}`, commit)
}

func parseTransaction(t *testing.T, changes ...string) *commitcheck.Request {
	t.Helper()
	request, err := commitcheck.ParseTransaction([]byte(`{"table-changes":[` + strings.Join(changes, ",") + `]}`))
	if err != nil {
		t.Fatal(err)
	}
	return request
}

func TestTransactionRequiresIdentifiers(t *testing.T) {
	if _, err := commitcheck.ParseTransaction([]byte(`{"table-changes":[` + create + `]}`)); err == nil {
		t.Error("ParseTransaction succeeded, want an error")
	}
}

// The second change requires only what the first one sets, so its requirement holds on every run.
func TestTransactionThatAssertsItsOwnUpdateIsNotSafeToRepeat(t *testing.T) {
	request := parseTransaction(t, changeTo("a", commitOf("", rollBackMain)), changeTo("a", appendCommit(30, 10, 3)))
	if request.IsSafeToRepeat() {
		t.Error("IsSafeToRepeat = true, want false")
	}
}

// Table b already had the property, so the transaction didn't change its timestamp.
func TestSnapshotProvesTransactionDespiteUnchangedTable(t *testing.T) {
	request := parseTransaction(t, changeTo("a", appendCommit(20, 10, 2)), changeTo("b", commitOf("", setProperty)))
	request.Start = time.UnixMilli(100)
	tables := map[string][]byte{
		"a": []byte(with(`"last-updated-ms":101,"current-snapshot-id":20`, table(2, snapshot(20, 10, 2)))),
		"b": []byte(with(`"last-updated-ms":99,"properties":{"a":"1"}`, table(0))),
	}
	got, err := request.Resolve(func(c commitcheck.Change) ([]byte, error) { return tables[c.Name], nil })
	if err != nil || !got.InEffect {
		t.Errorf("Resolve = %+v, %v, want InEffect", got, err)
	}
}

// A catalog that updates one table at a time may have changed table a before it was renamed.
func TestMissingTableDoesNotConfirmRejectedTransaction(t *testing.T) {
	request := parseTransaction(t, changeTo("a", appendCommit(20, 10, 2)), changeTo("b", appendCommit(20, 10, 2)))
	tables := map[string][]byte{"b": []byte(with(`"current-snapshot-id":21`, table(2, snapshot(21, 10, 2))))}
	load := func(c commitcheck.Change) ([]byte, error) { return tables[c.Name], nil }
	found, err := request.Find(load)
	if got := found.ConfirmsRefusal(commitcheck.Attempts{MayHaveApplied: true}); err != nil || got {
		t.Errorf("ConfirmsRefusal = %t, %v, want false", got, err)
	}
}

func TestReachedMain(t *testing.T) {
	var (
		insert  = commitOf(assertUUID, setProperty, addSnapshot(20, 10, 2))
		history = table(3, snapshot(10, -1, 1), snapshot(20, 10, 2), snapshot(30, 20, 3))
		onMain  = with(`"current-snapshot-id":20`, history)
		offMain = with(`"current-snapshot-id":10`, history)
	)
	for name, c := range map[string]struct {
		commit, metadata string
		want             bool
	}{
		"current":              {insert, onMain, true},
		"ancestor":             {insert, with(`"refs":{"main":{"snapshot-id":30}}`, history), true},
		"rolled back":          {insert, with(`"snapshot-log":[{"snapshot-id":20},{"snapshot-id":10}]`, offMain), true},
		"expired":              {insert, with(`"current-snapshot-id":30`, table(3, snapshot(30, 20, 3))), true},
		"expired with child":   {insert, with(`"current-snapshot-id":40`, table(4, snapshot(40, 30, 4))), false},
		"on another branch":    {insert, with(`"refs":{"audit":{"snapshot-id":20}}`, offMain), false},
		"no main branch":       {insert, history, false},
		"other manifests":      {insert, replace(onMain, "20.avro", "other.avro"), false},
		"invalid metadata":     {insert, "{", false},
		"missing table":        {insert, "", false},
		"last snapshot staged": {commitOf("", addSnapshot(20, 10, 2), addSnapshot(30, 20, 3)), onMain, false},
		"no snapshot":          {commitOf("", setProperty), onMain, false},
		"empty new table":      {create, table(0), false},
	} {
		tables := map[string][]byte{"other": []byte(onMain)}
		if c.metadata != "" {
			tables["t"] = []byte(c.metadata)
		}
		own, other := changeTo("t", c.commit), changeTo("other", insert)
		for position, changes := range map[string][]string{"alone": {own}, "first": {own, other}, "last": {other, own}} {
			found, err := parseTransaction(t, changes...).Find(func(c commitcheck.Change) ([]byte, error) { return tables[c.Name], nil })
			if got := found.ReachedMain(); got != c.want {
				t.Errorf("%s, %s: ReachedMain = %t, want %t; Find returned %+v, %v", name, position, got, c.want, found.Resolution, err)
			}
		}
	}
	if (commitcheck.Finding{}).ReachedMain() {
		t.Error("ReachedMain of the zero value = true, want false")
	}
}
