package tables_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

func init() {
	err := tables.Updates.Register("put", func(step, metadata map[string]rawjson.Value) error {
		return json.Unmarshal(step["fields"], &metadata)
	})
	if err != nil {
		panic(err)
	}
}

func put(fields string) string { return `{"action":"put","fields":{` + fields + `}}` }

// storedTable returns a table with four snapshots, which another writer may have left invalid.
func storedTable(r *rand.Rand) *tables.Table {
	id := metadatatest.SnapshotID
	flaws := [][2]string{
		{"", ""},
		{`"snapshots":[`, "\"snapshots\": [\n"},
		{`"format-version":2`, `"format-version":1`},
		{`"last-sequence-number":4`, `"last-sequence-number":3`},
		{`"added-records":"1000"`, `"added-records":1000`},
		{`"added-records":"1000"`, `"added-records":"1000",`},
		{fmt.Sprintf(`"snapshot-id":%d,`, id(2)), fmt.Sprintf(`"snapshot-id":%d,`, id(1))},
		{`{"timestamp-ms":1700000000002`, `{"timestamp-ms":1600000000002`},
		{`{"timestamp-ms":1700000000004`, `{"timestamp-ms":1800000000004`},
		{`"refs":{`, `"refs":{"old":{"snapshot-id":7,"type":"tag"},`},
		{`"summary":{`, `"deep":` + deepValue + `,"summary":{`},
	}
	flaw := flaws[r.IntN(len(flaws))]
	return tables.NewTable("first", bytes.Replace(metadatatest.WithSnapshots(location, 2, 4), []byte(flaw[0]), []byte(flaw[1]), 1))
}

// deepValue takes more than half of the nesting that a file may have.
var deepValue = strings.Repeat("[", 500) + `"` + strings.Repeat("x", 10_000) + `"` + strings.Repeat("]", 500)

// randomCommit returns a commit that usually has a registered update.
func randomCommit(r *rand.Rand, n int64) string {
	old := metadatatest.SnapshotID(1 + r.IntN(4))
	label := put(fmt.Sprintf(`"label":%d`, n))
	choices := []string{
		label, label, label, label, put(`"deep":` + deepValue), put(`"deep":null`), put(`"statistics":[{"snapshot-id":1}]`),
		put(`"snapshots":[]`), put(`"snapshot-log":null`), put(`"properties":{"a":1}`),
		snapshot(n, 0, 4+n, start+r.Int64N(100_000)-70_000) + "," + setRef("main", n, ""),
		snapshot(old, 0, 0, start), setRef("main", old, ""), setRef("other", old, ""),
		fmt.Sprintf(`{"action":"add-snapshot","snapshot":%s}`, snapshotText(n, 0, 4+n, start, `,"deep":`+deepValue)),
		fmt.Sprintf(`{"action":"remove-snapshots","snapshot-ids":[%d]}`, old),
		fmt.Sprintf(`{"action":"upgrade-format-version","format-version":%d}`, 2+r.IntN(2)),
	}
	updates := make([]string, 1+r.IntN(3))
	for i := range updates {
		updates[i] = choices[r.IntN(len(choices))]
	}
	return `{"updates":[` + join(updates...) + `]}`
}

func outcomeOf(result *tables.Result, err error) string {
	if err != nil {
		return err.Error()
	}
	return string(result.Table.Metadata)
}

// A table that was just read knows of no earlier check, so it validates everything.
func TestCheckedHistoryChangesNoOutcome(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		cached := storedTable(r)
		for n := range int64(12) {
			body := randomCommit(r, n+1)
			want := outcomeOf(tryApply(tables.NewTable(cached.MetadataLocation, cached.Metadata), body))
			result, err := tryApply(cached, body)
			if got := outcomeOf(result, err); got != want {
				t.Fatalf("seed %d, commit %d: %.500s\n got %.500s\nwant %.500s", seed, n, body, got, want)
			}
			if err == nil && r.IntN(3) > 0 { // otherwise the catalog failed to store it
				cached = result.Table
			}
		}
	}
}

// A commit that raises last-sequence-number makes its own result valid, but not the table before it.
func TestRepairedResultDoesNotClearItsBase(t *testing.T) {
	t.Parallel()
	base := apply(t, tables.NewTable("first", metadatatest.WithSnapshots(location, 2, 4)), setRef("main", metadatatest.SnapshotID(1), ""))
	text := bytes.Replace(base.Metadata, []byte(`"last-sequence-number":4`), []byte(`"last-sequence-number":3`), 1)
	base = tables.NewTable("second", text) // no ref keeps the fourth snapshot in every check
	apply(t, base, join(snapshot(1, 0, 5, start), put(`"label":1`)))
	checkRejected(t, base, put(`"label":1`), fault.Invalid, "greater than last-sequence-number")
}

func TestRegisteredUpdateChecksSnapshotsOnce(t *testing.T) {
	allocations := func(snapshots int) float64 {
		base := apply(t, tables.NewTable("first", metadatatest.WithSnapshots(location, 2, snapshots)), put(`"label":1`))
		return testing.AllocsPerRun(2, func() {
			result, err := tryApply(base, `{"updates":[`+appendAfter(snapshots, 1)+`]}`)
			if err == nil {
				_, err = tryApply(result.Table, `{"updates":[`+put(`"label":2`)+`]}`)
			}
			if err != nil {
				t.Fatal(err)
			}
		})
	}
	if few, many := allocations(10), allocations(2000); many > few+200 {
		t.Errorf("%v allocations with 10 snapshots, but %v with 2,000", few, many)
	}
}
