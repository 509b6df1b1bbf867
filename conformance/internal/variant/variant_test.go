package variant

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/spec"
)

const commit = `{"query":{},"header":{},"body":{"requirements":[{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":1}],"updates":[
	{"action":"add-snapshot","snapshot":{"snapshot-id":2,"parent-snapshot-id":1,"sequence-number":2,"timestamp-ms":1,"manifest-list":"a",
		"summary":{"operation":"append"}}},
	{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":2}]}}`

// derive returns the variants of commit, keyed by subtype, field and label.
func derive(t *testing.T, document string, format int) map[string]Variant {
	t.Helper()
	s, err := Load([]byte(document))
	if err != nil {
		t.Fatal(err)
	}
	variants := map[string]Variant{}
	for _, v := range s.Derive(Sample{Operation: "updateTable", Format: format, Request: rest.AsObject(parse(commit))}) {
		variants[strings.TrimSpace(v.Subtype+" "+v.Member+" "+v.Label)] = v
	}
	return variants
}

func TestDerive(t *testing.T) {
	t.Parallel()
	inFormat := map[int]map[string]Variant{1: derive(t, string(spec.Document()), 1), 2: derive(t, string(spec.Document()), 2)}
	for _, test := range []struct {
		format int
		name   string
		want   bool
	}{
		{2, "add-snapshot snapshot.parent-snapshot-id", true},
		{2, "add-snapshot snapshot.summary", false},
		{2, "add-snapshot snapshot.sequence-number", false},
		{1, "add-snapshot snapshot.sequence-number", true},
		{1, "add-snapshot snapshot.sequence-number large", false},
		{2, "add-snapshot snapshot.summary.operation delete", true},
		{2, "add-snapshot snapshot.summary.operation append", false},
		{2, "add-snapshot snapshot.summary unicode-entry", true},
		{2, "set-snapshot-ref max-ref-age-ms max", true},
		{2, "set-snapshot-ref max-ref-age-ms zero", false},
		{2, "assert-ref-snapshot-id snapshot-id large", true},
		{2, "updates empty", true},
	} {
		if _, got := inFormat[test.format][test.name]; got != test.want {
			t.Errorf("format %d has the variant %q: %t, want %t", test.format, test.name, got, test.want)
		}
	}
}

// Changing an ID also changes the fields that refer to it, but not unrelated fields with the same
// number.
func TestApplyKeepsReferences(t *testing.T) {
	t.Parallel()
	request := rest.AsObject(parse(commit))
	derive(t, string(spec.Document()), 2)["add-snapshot snapshot.snapshot-id large"].Apply(request)
	got, _ := json.Marshal(request)
	want, _ := json.Marshal(parse(strings.ReplaceAll(commit, `"snapshot-id":2`, `"snapshot-id":9007199254740993`)))
	if string(got) != string(want) {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

// New fields and values in the spec produce variants without any code changes.
func TestSpecUpdate(t *testing.T) {
	t.Parallel()
	s, err := Load(spec.Document())
	if err != nil {
		t.Fatal(err)
	}
	snapshot := rest.AsObject(rest.AsObject(rest.AsObject(s.document["components"])["schemas"])["Snapshot"])
	properties := rest.AsObject(snapshot["properties"])
	operation := rest.AsObject(rest.AsObject(rest.AsObject(properties["summary"])["properties"])["operation"])
	operation["enum"] = append(rest.AsList(operation["enum"]), "compact")
	properties["retries"] = object{"type": "integer"}
	snapshot["required"] = slices.DeleteFunc(rest.AsList(snapshot["required"]), func(name any) bool { return name == "manifest-list" })
	updated, err := json.Marshal(s.document)
	if err != nil {
		t.Fatal(err)
	}
	before, after := derive(t, string(spec.Document()), 2), derive(t, string(updated), 2)
	for name, want := range map[string]string{
		"add-snapshot snapshot.summary.operation compact": `"operation":"compact"`,
		"add-snapshot snapshot.retries max":               `"retries":2147483647`,
		"add-snapshot snapshot.manifest-list":             `"snapshot":{"parent-snapshot-id"`,
	} {
		v, isDerived := after[name]
		if _, isOld := before[name]; isOld || !isDerived {
			t.Fatalf("%s is derived from the old spec: %t, from the new one: %t", name, isOld, isDerived)
		}
		request := rest.AsObject(parse(commit))
		v.Apply(request)
		if text, _ := json.Marshal(request); !strings.Contains(string(text), want) {
			t.Errorf("%s: the request lacks %s: %s", name, want, text)
		}
	}
}

// Every rule must have a reason and name fields that exist, so that a spec update can't silently
// disable it.
func TestRules(t *testing.T) {
	t.Parallel()
	s, err := Load(spec.Document())
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range rules {
		for place := range strings.FieldsSeq(r.places) {
			owner, name, _ := strings.Cut(strings.TrimSuffix(place[strings.Index(place, ":")+1:], "[]"), ".")
			_, exists := s.flatten(object{"$ref": "#/components/schemas/" + owner}, "", nil).properties[name]
			if owner == Query || owner == Header {
				exists = strings.Contains(string(spec.Document()), "name: "+name+"\n")
			}
			if !exists || r.reason == "" {
				t.Errorf("the spec has no %s, or its rule has no reason", place)
			}
		}
	}
}
