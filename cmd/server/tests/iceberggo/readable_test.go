package iceberggo

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/apache/iceberg-go/view"
	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/icebergtypes"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/schemas"
	"github.com/onceberg/onceberg/metadata"
)

// The engine and iceberg-go agree on the valid types, their names, and their transforms.
func TestTypesAndTransforms(t *testing.T) {
	t.Parallel()
	const names = "boolean;int;long;float;double;date;time;timestamp;timestamptz;timestamp_ns;timestamptz_ns;string;uuid;binary;unknown;" +
		"variant;INT;fixed[0];fixed[16];fixed[ 1];Fixed[1];decimal( 9,2);decimal(0,0);decimal(2,3);decimal(39,0);DECIMAL(9,2);Geometry;" +
		"geometry(srid:1);geometry(a,b);geometry();geography;geography(srid:1);geography(a b);geography(OGC:CRS84, Karney);geography(a, flat)"
	types := []string{
		`{"type":"struct","fields":[{"id":2,"name":"x","required":true,"type":"int"}]}`,
		`{"type":"list","element-id":2,"element":"int","element-required":true}`,
		`{"type":"map","key-id":2,"key":"int","value-id":3,"value":"date","value-required":false}`,
		`"int","ID":"x"`, `"text","type":"int"`, `"double","write-default":1e400`, `"double","write-default":1.5`,
	}
	for name := range strings.SplitSeq(names, ";") {
		types = append(types, `"`+name+`"`)
	}
	for _, typ := range types {
		text := fmt.Appendf(nil, `{"type":"struct","fields":[{"id":1,"name":"c","required":false,"type":%s}]}`, typ)
		want := new(iceberg.Schema)
		got, err := schemas.Parse(text)
		if wantErr := json.Unmarshal(text, want); err != nil || wantErr != nil {
			if err == nil || wantErr == nil {
				t.Errorf("%s: got error %v, want %v", typ, err, wantErr)
			}
			continue
		}
		if !icebergtypes.Schema(got).Equals(want) || got.Fields[0].Type.String() != want.Field(0).Type.String() {
			t.Errorf("got %s, want %s", got.Fields[0].Type, want)
		}
		for name := range strings.FieldsSeq("identity void year month DAY hour bucket[4] Truncate[04] bucket bucket[x] Zorder[2]") {
			ours, _ := schemas.ParseTransform(name)
			theirs, _ := iceberg.ParseTransform(name)
			if string(ours) != theirs.String() || ours.CanTransform(got.Fields[0].Type) != theirs.CanTransform(want.Field(0).Type) {
				t.Errorf("%s of %s differs from %s", ours, typ, theirs)
			}
		}
	}
}

// iceberg-go can read each part that the engine accepts in a commit.
func TestAcceptedPartsAreReadable(t *testing.T) {
	t.Parallel()
	base := newTestCatalog(t, "3").current
	for _, part := range []struct {
		name, valid string
		decoded     any
	}{
		{"schema", twoColumns, new(iceberg.Schema)},
		{"spec", `{"spec-id":1,"fields":[{"name":"a","transform":"bucket[4]","source-id":1,"field-id":1000},
			{"name":"b","transform":"bucket[4]","source-id":2,"field-id":1001}]}`, new(iceberg.PartitionSpec)},
		{"sort-order", `{"order-id":1,"fields":[{"transform":"day","source-id":2,"direction":"asc","null-order":"nulls-last"}]}`, new(table.SortOrder)},
		{"snapshot", `{"snapshot-id":1,"sequence-number":1,"timestamp-ms":1,"manifest-list":"l","manifests":["m"],"schema-id":0,
			"first-row-id":0,"added-rows":1,"summary":{"operation":"append"}}`, new(table.Snapshot)},
		{"encryption-key", `{"key-id":"k","encrypted-key-metadata":"AAAA","encrypted-by-id":"j","properties":{"a":"b"}}`, new(table.EncryptionKey)},
	} {
		const update = `{"action":"add-%s","%[1]s":%s}`
		apply(t, base, fmt.Sprintf(update, part.name, part.valid))
		rapid.Check(t, func(r *rapid.T) {
			result, err := tryApply(base, fmt.Sprintf(update, part.name, metadatatest.Mutate(r, part.valid)))
			if err != nil {
				return
			}
			var items []json.RawMessage
			err = json.Unmarshal([]byte(metadatatest.Member(t, result.Table.Metadata, strings.Replace(part.name, "spec", "partition-spec", 1)+"s")), &items)
			if err == nil {
				err = json.Unmarshal(items[len(items)-1], part.decoded)
			}
			if err != nil {
				r.Fatalf("iceberg-go cannot parse the accepted metadata: %v\n%s", err, result.Table.Metadata)
			}
		})
	}
}

func TestAcceptedViewsAreReadable(t *testing.T) {
	t.Parallel()
	const request = `{"name":"v","schema":` + twoColumns + `,"view-version":%s}`
	const version = `{"timestamp-ms":1,"summary":{"a":"b"},"default-catalog":"c","default-namespace":["n"],
		"representations":[{"type":"sql","sql":"select 1","dialect":"spark"},{"type":"sql","sql":"select 1","dialect":" x"}]}`
	if _, err := metadata.CreateView(fmt.Appendf(nil, request, version), "/v"); err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		if created, err := metadata.CreateView(fmt.Appendf(nil, request, metadatatest.Mutate(t, version)), "/v"); err == nil {
			if _, err := view.ParseMetadataBytes(created.JSON()); err != nil {
				t.Fatalf("iceberg-go cannot parse the accepted view: %v\n%s", err, created.JSON())
			}
		}
	})
}
