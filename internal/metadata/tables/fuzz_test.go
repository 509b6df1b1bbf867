package tables_test

import (
	"context"
	"testing"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// validUpdates returns updates that change at least one of the base tables.
func validUpdates() []string {
	return []string{
		addSchema(threeColumns) + "," + currentIsLast, addSpec(byDay) + "," + specIsLast, addOrder(byTS) + "," + orderIsLast,
		snapshotV3(9, 2, 9007199254740994, start, 9007199254740995, 1) + "," + setRef("main", 9, `,"max-ref-age-ms":1`),
		snapshot(9, 0, 0, start), `{"action":"remove-snapshots","snapshot-ids":[1,2]}`,
		`{"action":"remove-snapshot-ref","ref-name":"main"}`, `{"action":"set-properties","updates":{"a":"b"}}`,
		`{"action":"remove-properties","removals":["k"]}`, `{"action":"set-location","location":"/x"}`,
		`{"action":"upgrade-format-version","format-version":3}`, `{"action":"remove-schemas","schema-ids":[0]}`,
		`{"action":"remove-partition-specs","spec-ids":[0]}`,
		`{"action":"set-statistics","statistics":{"snapshot-id":2,"statistics-path":"p","file-size-in-bytes":1,"blob-metadata":null}}`,
		`{"action":"add-encryption-key","encryption-key":{"key-id":"x","encrypted-key-metadata":"AAAA"}}`,
		`{"action":"assign-uuid","uuid":"11111111-1111-4111-8111-111111111111"}`,
	}
}

// baseTables returns tables of all format versions, and nil for commits that create a table.
func baseTables(t testing.TB) []*tables.Table {
	return []*tables.Table{create(t, 1), create(t, 2), register(t, newest), register(t, oldest), nil}
}

// applyAny applies a commit that may be invalid. If the commit succeeds, the new table must be valid.
func applyAny(t interface {
	Fatalf(format string, args ...any)
}, base *tables.Table, body []byte,
) {
	commit, err := tables.ParseCommit(body)
	if err != nil {
		return
	}
	result, err := commit.Apply(context.Background(), base, at(start+1000), metadatatest.UUIDs())
	if err != nil || !result.Changed {
		return
	}
	if _, err := tables.ParseFile("x", result.Table.Metadata); err != nil {
		t.Fatalf("%s\ncreated an invalid table: %v\n%s", body, err, result.Table.Metadata)
	}
}

func FuzzApply(f *testing.F) {
	for _, update := range validUpdates() {
		for base := range byte(5) {
			f.Add(base, []byte(`{"requirements":[],"updates":[`+update+`]}`))
		}
	}
	f.Add(byte(4), []byte(`{`+createRequired+`,`+createUpdates(snapshotV3(5, 0, 1, start, 0, 1), setRef("main", 5, ""))+`}`))
	bases := baseTables(f)
	f.Fuzz(func(t *testing.T, which byte, body []byte) {
		applyAny(t, bases[int(which)%len(bases)], body)
	})
}

func TestMutatedUpdates(t *testing.T) {
	t.Parallel()
	bases := baseTables(t)
	bodies := []string{`{` + createRequired + `,` + createUpdates(snapshotV3(5, 0, 1, start, 0, 1), setRef("main", 5, "")) + `}`}
	rapid.Check(t, func(t *rapid.T) {
		picked := rapid.SliceOfN(rapid.SampledFrom(validUpdates()), 1, 4).Draw(t, "updates")
		valid := rapid.SampledFrom(append(bodies, `{"updates":[`+join(picked...)+`]}`)).Draw(t, "body")
		base := rapid.SampledFrom(bases).Draw(t, "base")
		applyAny(t, base, metadatatest.Mutate(t, valid))
	})
}

// createRequests lists valid createTable requests.
var createRequests = []string{
	`{"name":"t","schema":` + twoColumns + `,"properties":{"format-version":"3"}}`,
	`{"name":"t","schema":` + threeColumns + `,"partition-spec":{"fields":[{"name":"p","transform":"identity","source-id":1}]},
		"write-order":{"order-id":1,"fields":[` + byID + `]}}`,
	`{"name":"t","stage-create":true,"properties":{"format-version":"1"},"schema":{"type":"struct","identifier-field-ids":[1],"fields":[
		{"id":1,"name":"k","required":true,"type":"uuid"},{"id":2,"name":"s","required":true,"type":
		{"type":"map","key-id":3,"key":"string","value-id":4,"value-required":true,"value":{"type":"list","element-id":5,
		"element-required":true,"element":{"type":"struct","fields":[]}}}}]}}`,
}

func createAny(t interface {
	Fatalf(format string, args ...any)
}, body []byte,
) {
	request, err := tables.ParseCreate(body)
	if err != nil {
		return
	}
	created, err := request.Build("file:/x", at(start), metadatatest.UUIDs())
	if err != nil {
		return
	}
	if _, err := tables.ParseFile("x", created.Metadata); err != nil {
		t.Fatalf("%s\ncreated an invalid table: %v\n%s", body, err, created.Metadata)
	}
}

func FuzzCreate(f *testing.F) {
	for _, request := range createRequests {
		f.Add([]byte(request))
	}
	f.Fuzz(func(t *testing.T, body []byte) { createAny(t, body) })
}

func TestMutatedCreates(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		createAny(t, metadatatest.Mutate(t, rapid.SampledFrom(createRequests).Draw(t, "request")))
	})
}

// If Register accepts a metadata file, all other functions work for the table.
func TestMutatedFiles(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		text := metadatatest.Mutate(t, rapid.SampledFrom([]string{oldest, newest}).Draw(t, "file"))
		registered, err := tables.ParseFile("file:/x/00001-a.metadata.json", text)
		if err != nil {
			return
		}
		if _, err := registered.Identity(); err != nil {
			t.Fatalf("%s: identity: %v", text, err)
		}
		if err := checkSchemaForScan(registered); err != nil {
			t.Fatalf("%s: scan: %v", text, err)
		}
		if _, err := registered.MetadataFor(tables.ReferencedSnapshots); err != nil {
			t.Fatalf("%s: refs: %v", text, err)
		}
		applyAny(t, registered, []byte(`{"updates":[{"action":"set-properties","updates":{"a":"b"}}]}`))
		applyAny(t, registered, []byte(`{"updates":[`+join(addSpec(byDay), addOrder(byID), addSchema(threeColumns))+`]}`))
		applyAny(t, registered, []byte(`{"updates":[{"action":"remove-snapshots","snapshot-ids":[1,2]}]}`))
	})
}
