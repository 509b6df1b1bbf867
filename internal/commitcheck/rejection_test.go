package commitcheck_test

import (
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/commitcheck"
)

func TestConfirmsRefusal(t *testing.T) {
	t.Parallel()
	request, err := commitcheck.ParseUpdateTable([]byte(`{"requirements":[{"type":"assert-table-uuid","uuid":"u"},
		{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":null},{"type":"assert-current-schema-id","current-schema-id":0}],
		"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":7,"sequence-number":1,"timestamp-ms":100}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	const otherWriter = `"table-uuid":"u","current-snapshot-id":8,"snapshots":[{"snapshot-id":8,`
	attempts := [4]commitcheck.Attempts{{}, {IsConflict: true}, {MayHaveApplied: true}, {MayHaveApplied: true, AreKnown: true}}
	for name, c := range map[string]struct {
		members string
		want    [4]bool // for each of attempts
	}{
		"applied":             {`"table-uuid":"u","snapshots":[{"snapshot-id":7,"sequence-number":1}]`, [4]bool{}},
		"no table":            {"", [4]bool{true, false, false, false}},
		"another table":       {`"table-uuid":"other"`, [4]bool{true, true, false, false}},
		"unchanged":           {`"table-uuid":"u","current-schema-id":0`, [4]bool{true, true, false, false}},
		"new schema":          {`"table-uuid":"u","current-schema-id":1`, [4]bool{true, true, true, true}},
		"rival":               {otherWriter + `"sequence-number":1}]`, [4]bool{true, true, true, true}},
		"gap, older snapshot": {otherWriter + `"sequence-number":5,"timestamp-ms":99}]`, [4]bool{true, true, true, true}},
		"gap, newer snapshot": {otherWriter + `"sequence-number":5,"timestamp-ms":101}]`, [4]bool{false, false, false, true}},
	} {
		for i, a := range attempts {
			load := func(commitcheck.Change) ([]byte, error) {
				if c.members == "" {
					return nil, nil
				}
				return []byte(`{"format-version":2,` + c.members + `}`), nil
			}
			found, err := request.Find(load)
			if err != nil || found.ConfirmsRefusal(a) != c.want[i] {
				t.Errorf("%s after %+v: Find(...).ConfirmsRefusal = %t, %v, want %t", name, a, found.ConfirmsRefusal(a), err, c.want[i])
			}
		}
	}
}

// The commit appends snapshot 30 to snapshot 20. A replica may return any older version of the table.
func TestStaleTableDoesNotConfirmRejection(t *testing.T) {
	t.Parallel()
	for _, step := range []int64{0, 1} { // format version 1 has no sequence numbers
		first, second := snapshot(10, -1, step), snapshot(20, 10, 2*step)
		commit := replace(appendCommit(30, 20, 3*step), `"manifest`, `"timestamp-ms":100,"manifest`)
		request, err := commitcheck.ParseUpdateTable([]byte(commit))
		if err != nil {
			t.Fatal(err)
		}
		for name, c := range map[string]struct {
			metadata                  string
			afterConflict, afterDoubt bool
		}{
			"without the parent":   {with(`"current-snapshot-id":10,"last-updated-ms":200`, table(step, first)), false, false},
			"before main moved":    {with(`"current-snapshot-id":10,"last-updated-ms":99`, table(2*step, first, second)), true, false},
			"after a rollback":     {with(`"current-snapshot-id":10,"last-updated-ms":101`, table(2*step, first, second)), true, true},
			"after a rival append": {with(`"current-snapshot-id":31,"last-updated-ms":101`, table(3*step, first, second, snapshot(31, 20, 3*step))), true, true},
		} {
			for attempts, want := range map[commitcheck.Attempts]bool{{IsConflict: true}: c.afterConflict, {MayHaveApplied: true}: c.afterDoubt} {
				if got := confirms(t, request, attempts, c.metadata); got != want {
					t.Errorf("%s, step %d, after %+v: ConfirmsRefusal = %t, want %t", name, step, attempts, got, want)
				}
			}
		}
	}
}

// confirms returns the result of ConfirmsRefusal. Empty metadata means that the table is missing.
func confirms(t *testing.T, request *commitcheck.Request, attempts commitcheck.Attempts, metadata string) bool {
	t.Helper()
	found, err := request.Find(func(commitcheck.Change) ([]byte, error) {
		if metadata == "" {
			return nil, nil
		}
		return []byte(metadata), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found.ConfirmsRefusal(attempts)
}

// The commit appends snapshot 30 to snapshot 20, after another branch used sequence number 3.
func TestConfirmsRefusalOfAppend(t *testing.T) {
	t.Parallel()
	request := parseRequest(t, replace(appendCommit(30, 20, 4), `"manifest`, `"timestamp-ms":100,"manifest`))
	request.Start = time.UnixMilli(100)
	stale := with(`"current-snapshot-id":20`, table(2, snapshot(20, 10, 2)))
	replaced := with(`"current-snapshot-id":31`, table(4, snapshot(31, -1, 4)))
	conflict := commitcheck.Attempts{IsConflict: true}
	knownConflict := commitcheck.Attempts{IsConflict: true, AreKnown: true}
	lost := commitcheck.Attempts{MayHaveApplied: true}
	for name, c := range map[string]struct {
		metadata string
		attempts commitcheck.Attempts
		want     bool
	}{
		"stale read after a conflict":         {metadata: stale, attempts: conflict},
		"stale read after a keyed conflict":   {metadata: stale, attempts: knownConflict, want: true},
		"stale read after another rejection":  {metadata: stale, want: true},
		"expired parent after a conflict":     {metadata: replaced, attempts: conflict, want: true},
		"expired parent after a lost attempt": {metadata: replaced, attempts: lost, want: true},
		"the lost attempt was applied": {
			metadata: with(`"current-snapshot-id":30`, table(4, snapshot(30, 20, 4))),
			attempts: lost,
		},
		"the lost attempt can still succeed": {
			metadata: with(`"current-snapshot-id":20`, table(3, snapshot(20, 10, 2))),
			attempts: lost,
		},
		"another writer won before the snapshot was written": {
			metadata: with(`"current-snapshot-id":31,"last-updated-ms":99`, table(4, snapshot(31, 20, 4))),
			attempts: lost,
			want:     true,
		},
		"the snapshot has another manifest list": {
			metadata: table(4, replace(snapshot(30, 20, 4), "30.avro", "other.avro")),
			attempts: knownConflict,
		},
	} {
		if got := confirms(t, request, c.attempts, c.metadata); got != c.want {
			t.Errorf("%s: ConfirmsRefusal = %t, want %t", name, got, c.want)
		}
	}
}

func TestConfirmsRefusalOfCreate(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		commit, metadata string
		attempts         commitcheck.Attempts
		want             bool
	}{
		"applied":              {commit: create, metadata: table(0)},
		"applied without rows": {commit: commitOf(assertCreate, assignUUID, addSnapshot(10, -1, 1)), metadata: table(0)},
		"a view has the name":  {commit: create, attempts: commitcheck.Attempts{IsConflict: true}, want: true},
		"another table has the name after a keyed retry": {
			commit:   replace(create, "AB", "CD"),
			metadata: table(0),
			attempts: commitcheck.Attempts{MayHaveApplied: true, AreKnown: true},
			want:     true,
		},
	} {
		if got := confirms(t, parseRequest(t, c.commit), c.attempts, c.metadata); got != c.want {
			t.Errorf("%s: ConfirmsRefusal = %t, want %t", name, got, c.want)
		}
	}
}

// A lost attempt can still succeed unless the table has moved past one of its requirements.
func TestConfirmsRefusalOfCommitWithoutSnapshot(t *testing.T) {
	t.Parallel()
	const assertNoPartitionID = `{"type":"assert-last-assigned-partition-id","last-assigned-partition-id":null}`
	older := with(`"current-snapshot-id":10`, table(1, snapshot(10, -1, 1)))
	newer := with(`"current-snapshot-id":30,"last-partition-id":999`, table(3, snapshot(30, 20, 3)))
	for name, c := range map[string]struct {
		requirement, metadata string
		want                  bool
	}{
		"main has advanced":               {requirement: assertMain, metadata: newer, want: true},
		"the table is missing":            {requirement: assertMain},
		"a stale read lacks the snapshot": {requirement: assertMain, metadata: older},
		"a stale read lacks the branch":   {requirement: replace(assertMain, "main", "dev"), metadata: newer},
		"the requirement has no value":    {requirement: assertNoPartitionID, metadata: newer},
	} {
		request := parseRequest(t, commitOf(c.requirement, setProperty))
		request.Start = time.UnixMilli(100)
		if got := confirms(t, request, commitcheck.Attempts{MayHaveApplied: true}, c.metadata); got != c.want {
			t.Errorf("%s: ConfirmsRefusal after a lost attempt = %t, want %t", name, got, c.want)
		}
		if !confirms(t, request, commitcheck.Attempts{}, c.metadata) {
			t.Errorf("%s: ConfirmsRefusal of a first attempt = false, want true", name)
		}
	}
}

// A client has no start time, so it can't tell whether its own lost attempt moved the branch.
func TestAppliedRollbackDoesNotConfirmRejection(t *testing.T) {
	t.Parallel()
	request := parseRequest(t, commitOf(assertMain, rollBackMain))
	metadata := with(`"current-snapshot-id":10`, table(2, snapshot(10, -1, 1), snapshot(20, 10, 2)))
	if confirms(t, request, commitcheck.Attempts{MayHaveApplied: true}, metadata) {
		t.Error("ConfirmsRefusal = true, want false")
	}
}

func TestZeroFindingDoesNotConfirmRejection(t *testing.T) {
	t.Parallel()
	var found commitcheck.Finding
	if found.ConfirmsRefusal(commitcheck.Attempts{}) {
		t.Error("ConfirmsRefusal = true, want false")
	}
}
