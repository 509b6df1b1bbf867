package views_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// The tests in this file check that the engine accepts every commit that Apache's CatalogHandlers,
// ViewMetadata.Builder and MetadataUpdateParser accept, as of Apache commit 7f879b1.

// optionalFields lists updates with as few fields as Apache accepts. Some optional fields are null.
var optionalFields = []string{
	`{"action":"ADD-schema","last-column-id":null,"schema":{"schema-id":null,"identifier-field-ids":null,"type":"struct","fields":[
		{"id":1,"name":"a","required":true,"type":"long","doc":null}]}}`,
	`{"action":"add-view-version","view-version":{"version-id":2,"schema-id":0,"timestamp-ms":1700000000000,"summary":{},
		"default-catalog":null,"default-namespace":[],"representations":[{"type":"sql","sql":"x","dialect":"spark","x":null}]}}`,
	`{"action":"add-view-version","view-version":{"version-id":1,"schema-id":0,"timestamp-ms":null,"summary":null,
		"default-namespace":["a"],"representations":[{"type":"SQL","sql":"x","dialect":"spark"},{"type":"plan"}]}}`,
	`{"action":"set-properties","updates":null,"updated":{"a":"b"}}`,
	`{"action":"remove-properties","removals":null,"removed":["owner"]}`,
	`{"action":"set-location","location":"relative, or anything"}`,
}

// Null means the same as an absent field, and the metadata does not contain it.
func TestOptionalFields(t *testing.T) {
	t.Parallel()
	base := create(t, `,"properties":{"owner":"x"}`)
	for _, update := range optionalFields {
		absent, err := rawjson.Canonical([]byte(update))
		if err != nil {
			t.Fatal(err)
		}
		with, without := apply(t, base, update), apply(t, base, absent)
		if diff := cmp.Diff(metadatatest.Decode(t, without.Metadata), metadatatest.Decode(t, with.Metadata)); diff != "" {
			t.Errorf("%s\nabsent and null differ: %s", update, diff)
		}
		if strings.Contains(string(with.Metadata), `"SQL"`) {
			t.Errorf("the type of a representation is not in lower case: %s", with.Metadata)
		}
	}
}

func TestCreateWithNulls(t *testing.T) {
	t.Parallel()
	created := build(t, `{"name":"v","location":null,"properties":null,"schema":{"type":"struct","schema-id":null,"identifier-field-ids":null,
		"fields":[{"id":1,"name":"a","type":"long","required":true,"doc":null}]},"view-version":{"version-id":1,"schema-id":0,
		"timestamp-ms":null,"summary":null,"default-catalog":null,"default-namespace":[],"representations":[
		{"type":"Sql","sql":"x","dialect":"spark","x":null}]}}`)
	if strings.Contains(string(created.Metadata), ":null") {
		t.Errorf("the metadata contains null: %s", created.Metadata)
	}
}

func TestUpdatesInAnyOrder(t *testing.T) {
	t.Parallel()
	base := create(t, "")
	sql := []string{"spark:a", "trino:b"}
	created := apply(t, base, addVersion(version(2, 0, sql...)), addSchema(other), setCurrent(-1), addVersion(version(3, 1, sql...)))
	expect(t, created, "2", "current-version-id")
	expect(t, created, "1", "versions", 2, "schema-id")
}
