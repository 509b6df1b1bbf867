package commitcheck_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/commitcheck"
)

// snapshot returns the JSON of a snapshot. The parent -1 means no parent.
func snapshot(id, parent, sequence int64) string {
	return fmt.Sprintf(`{"snapshot-id":%d,"parent-snapshot-id":%d,"sequence-number":%d,"manifest-list":"%[1]d.avro"}`, id, parent, sequence)
}

const assertUUID = `{"type":"assert-table-uuid","uuid":"AB"},`

func appendCommit(id, parent, sequence int64) string {
	return fmt.Sprintf(`{"requirements":[`+assertUUID+`{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":%d}],
		"updates":[{"action":"add-snapshot","snapshot":%s},{"action":"set-snapshot-ref","ref-name":"main","snapshot-id":%d}]}`,
		parent, snapshot(id, parent, sequence), id)
}

func table(lastSequence int64, snapshots ...string) string {
	return fmt.Sprintf(`{"format-version":2,"table-uuid":"ab","last-sequence-number":%d,"snapshots":[%s]}`, lastSequence, strings.Join(snapshots, ","))
}

func replace(text, old, with string) string { return strings.Replace(text, old, with, 1) }

const create = `{"requirements":[{"type":"assert-create"}],"updates":[{"action":"assign-uuid","uuid":"AB"}]}`

const (
	assertCreate = `{"type":"assert-create"}`
	assertMain   = `{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":20}`
	assignUUID   = `{"action":"assign-uuid","uuid":"AB"}`
	rollBackMain = `{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":10}`
)

func addSnapshot(id, parent, sequence int64) string {
	return `{"action":"add-snapshot","snapshot":` + snapshot(id, parent, sequence) + `}`
}

// commitOf returns the JSON of a commit. requirements is a comma-separated list.
func commitOf(requirements string, updates ...string) string {
	requirements = strings.TrimSuffix(requirements, ",")
	return `{"requirements":[` + requirements + `],"updates":[` + strings.Join(updates, ",") + `]}`
}

func TestCheck(t *testing.T) {
	var (
		applied    = commitcheck.Result{State: commitcheck.Applied, KeepFiles: true}
		notYet     = commitcheck.Result{State: commitcheck.NotApplied}
		superseded = commitcheck.Result{State: commitcheck.NotApplied, Superseded: true}
		unknown    = commitcheck.Result{}
		mayBeUsed  = commitcheck.Result{KeepFiles: true}
	)
	first, second := snapshot(10, -1, 1), appendCommit(20, 10, 2)
	for name, c := range map[string]struct {
		commit, metadata string
		want             commitcheck.Result
	}{
		"present":                 {second, table(2, first, snapshot(20, 10, 2)), applied},
		"expired parent":          {second, table(3, snapshot(30, 20, 3)), applied},
		"only in the log":         {second, replace(table(4), "{", `{"snapshot-log":[{"snapshot-id":20}],`), applied},
		"expired grandparent":     {second, table(4, snapshot(40, 30, 4)), mayBeUsed},
		"no last sequence number": {second, table(0, snapshot(40, 30, 4)), mayBeUsed},
		"only the newest":         {second, table(3, snapshot(30, -1, 3)), mayBeUsed},
		"other manifests":         {replace(second, ".avro", "b.avro"), table(2, snapshot(20, 10, 2)), mayBeUsed},
		"unchanged table":         {second, table(1, first), notYet},
		"lost the race":           {second, table(2, first, snapshot(21, 10, 2)), superseded},
		"IDs beyond float64":      {appendCommit(1<<62, 10, 2), table(2, first, snapshot(1<<62+1, 10, 2)), superseded},
		"first append lost":       {appendCommit(11, -1, 1), table(1, first), notYet},
		"another table":           {replace(second, "AB", "CD"), table(0), unknown},
		"no UUID, known parent":   {replace(second, assertUUID, ""), table(1, first), notYet},
		"no UUID, unknown parent": {replace(second, assertUUID, ""), table(0), unknown},
		"created":                 {create, table(0), applied},
		"created by another":      {replace(create, "AB", "CD"), table(0), unknown},
		"no snapshot":             {`{"updates":[{"action":"set-properties","updates":{"a":"1"}}]}`, table(0), unknown},
		"version 1, conflict":     {appendCommit(20, 10, 0), table(0, snapshot(10, 5, 0), snapshot(21, 10, 0)), notYet},
		"version 1, gap":          {appendCommit(20, 10, 0), table(0, snapshot(10, 5, 0), snapshot(40, 30, 0)), mayBeUsed},
		"version 1, old tag": {
			replace(appendCommit(20, 10, 0), `"manifest`, `"timestamp-ms":86400000,"manifest`),
			table(0, snapshot(2, 1, 0), snapshot(10, 5, 0)), notYet,
		},
		"version 1, cycle": {appendCommit(20, 10, 0), table(0, snapshot(10, 5, 0), snapshot(5, 10, 0)), notYet},

		"rolled back and expired":      {commit: second, metadata: table(2, first), want: mayBeUsed},
		"no snapshot, table with rows": {commit: commitOf("", setProperty), metadata: table(1, first), want: unknown},
		"created without a UUID": {
			commit:   commitOf(assertCreate, addSnapshot(10, -1, 1)),
			metadata: table(1, first),
			want:     applied,
		},
		"created without a UUID, and the snapshot has expired": {
			commit:   commitOf(assertCreate, addSnapshot(10, -1, 1)),
			metadata: table(3, snapshot(30, 20, 3)),
			want:     mayBeUsed,
		},
		"no UUID, created by another": {
			commit:   commitOf(assertCreate, addSnapshot(11, -1, 1)),
			metadata: table(1, first),
			want:     unknown,
		},
		"append that repeats the table's UUID": {
			commit:   commitOf("", assignUUID, addSnapshot(20, 10, 2)),
			metadata: table(1, first),
			want:     notYet,
		},
		"append that assigns a new UUID": {
			commit:   commitOf("", replace(assignUUID, "AB", "CD"), addSnapshot(20, 10, 2)),
			metadata: table(1, first),
			want:     notYet,
		},
		"first of two snapshots lost the race": {
			commit:   commitOf("", addSnapshot(20, 10, 2), addSnapshot(30, 20, 3)),
			metadata: table(4, snapshot(21, 10, 2), snapshot(41, 31, 4)),
			want:     superseded,
		},
	} {
		if got, err := commitcheck.Check([]byte(c.commit), []byte(c.metadata)); err != nil || got != c.want {
			t.Errorf("%s: Check = %+v, %v, want %+v", name, got, err, c.want)
		}
	}
}

// A client that continues a transaction after an unknown outcome sends its first snapshot again.
func TestCheckPartiallyAppliedCommit(t *testing.T) {
	for _, step := range []int64{0, 1} { // format version 1 has no sequence numbers
		first := snapshot(10, -1, step)
		addFirst := `"updates":[{"action":"add-snapshot","snapshot":` + first + `},`
		both, createWithRows := replace(appendCommit(20, 10, 2*step), `"updates":[`, addFirst), replace(create, `"updates":[`, addFirst)
		for input, want := range map[[2]string]commitcheck.State{
			{both, table(step, first)}:                                commitcheck.Unknown,
			{both, table(2*step, first, snapshot(21, 10, 2*step))}:    commitcheck.Unknown,
			{both, table(3*step, snapshot(30, 20, 3*step))}:           commitcheck.Applied,
			{createWithRows, table(0)}:                                commitcheck.Unknown,
			{createWithRows, table(3*step, snapshot(30, 20, 3*step))}: commitcheck.Applied,
		} {
			if got, err := commitcheck.Check([]byte(input[0]), []byte(input[1])); err != nil || got.State != want || !got.KeepFiles {
				t.Errorf("Check(%s) = %+v, %v, want %v with KeepFiles", input, got, err, want)
			}
		}
	}
}

func TestInvalidInput(t *testing.T) {
	for _, c := range [][3]string{
		{`[`, table(0), "invalid commit"},
		{`{"updates":[{"action":"add-snapshot"}]}`, table(0), "updates[0].snapshot"},
		{`{"updates":[{"action":"add-snapshot","snapshot":{}}]}`, table(0), "updates[0].snapshot"},
		{create, `{"metadata":` + table(0) + `}`, "format-version"},
		{create, table(0, "null"), "snapshots[0]"},
		{create, table(0, `{"snapshot-id":"1"}`), "snapshot-id"},
	} {
		got, err := commitcheck.Check([]byte(c[0]), []byte(c[1]))
		if err == nil || !strings.Contains(err.Error(), c[2]) || got.State != commitcheck.Unknown {
			t.Errorf("Check(%s, %s) = %+v, %v, want Unknown and an error containing %q", c[0], c[1], got, err, c[2])
		}
	}
}

func TestIsSafeToRepeat(t *testing.T) {
	second := appendCommit(20, 10, 2)
	for body, want := range map[string]bool{
		second:                             true,
		replace(second, `:10}`, `:null}`):  false,
		replace(second, `"main"`, `"dev"`): false,
		replace(second, `:20}`, `:10}`):    false,
		appendCommit(10, -1, 1):            false,
		create:                             false,

		appendCommit(10, 10, 2):                                    false, // main doesn't move
		commitOf(assertMain, addSnapshot(0, 20, 3)):                false, // snapshot 0 is only staged
		commitOf(assertMain, addSnapshot(30, 20, 3), rollBackMain): false, // main moves to an old snapshot
	} {
		if commit, err := commitcheck.Parse([]byte(body)); err != nil || commit.IsSafeToRepeat() != want {
			t.Errorf("Parse(%s) returned error %v, want no error and IsSafeToRepeat = %v", body, err, want)
		}
	}
}

// In random histories of appends, lost races and expiry, no result contradicts the history.
func TestRandomHistories(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for history := range int64(60) {
		var snapshots []string
		wasApplied, head, sequence := map[string]bool{}, int64(-1), int64(0)
		for range 10 {
			snapshots = slices.DeleteFunc(snapshots, func(string) bool { return random.Int64N(6) < history%3 })
			sequence += history % 2 // format version 1 has no sequence numbers
			id := random.Int64()
			wasApplied[appendCommit(id, head, sequence)] = true
			wasApplied[appendCommit(random.Int64(), head, sequence)] = false
			snapshots, head = append(snapshots, snapshot(id, head, sequence)), id
		}
		for commit, applied := range wasApplied {
			got, err := commitcheck.Check([]byte(commit), []byte(table(sequence, snapshots...)))
			isCorrect := got.KeepFiles == applied && (got.State == commitcheck.Applied) == applied
			if got.State == commitcheck.Unknown {
				isCorrect = got.KeepFiles && len(snapshots) < 10
			}
			if err != nil || !isCorrect {
				t.Fatalf("Check = %+v, %v, want a result consistent with applied = %v\ncommit: %s\nsnapshots: %s", got, err, applied, commit, snapshots)
			}
		}
	}
}
