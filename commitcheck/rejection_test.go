package commitcheck_test

import (
	"testing"

	"github.com/onceberg/onceberg/commitcheck"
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
			got, err := request.ConfirmsRefusal(a, load)
			if got != c.want[i] || err != nil {
				t.Errorf("%s after %+v: ConfirmsRefusal = %t, %v, want %t", name, a, got, err, c.want[i])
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
				got, err := request.ConfirmsRefusal(attempts, func(commitcheck.Change) ([]byte, error) { return []byte(c.metadata), nil })
				if got != want || err != nil {
					t.Errorf("%s, step %d, after %+v: ConfirmsRefusal = %t, %v, want %t", name, step, attempts, got, err, want)
				}
			}
		}
	}
}
