package commitcheck_test

import (
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/commitcheck"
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
	if got, err := request.ConfirmsRefusal(commitcheck.Attempts{MayHaveApplied: true}, load); err != nil || got {
		t.Errorf("ConfirmsRefusal = %t, %v, want false", got, err)
	}
}
