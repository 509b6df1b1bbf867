package tables_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

func TestIdentity(t *testing.T) {
	t.Parallel()
	identity, err := register(t, newest).Identity()
	if err != nil {
		t.Fatal(err)
	}
	want := &metadata.Identity{UUID: "9C12D441-03FE-4693-9A96-A0705DDF69C1", Location: "abfss://c@a.dfs.core.windows.net/t"}
	if diff := cmp.Diff(want, identity); diff != "" {
		t.Errorf("Identity() mismatch (-want +got):\n%s", diff)
	}
	for _, damaged := range []string{``, `[]`, `{"format-version":"2"}`} {
		if _, err := (&tables.Table{Metadata: []byte(damaged)}).Identity(); err == nil {
			t.Errorf("%q was accepted", damaged)
		}
	}
}

func TestInvalidFiles(t *testing.T) {
	t.Parallel()
	valid := string(create(t, 2).Metadata)
	updated := fmt.Sprintf(`"last-updated-ms":%d`, start)
	for name, text := range map[string]string{
		"no JSON":          `not json`,
		"not UTF-8":        "{\"a\":\"\xff\"}",
		"something else":   `{"view-uuid":"x"}`,
		"a later format":   strings.Replace(valid, `"format-version":2`, `"format-version":4`, 1),
		"no location":      strings.Replace(valid, `"location"`, `"lieu"`, 1),
		"unknown type":     strings.Replace(valid, `"long"`, `"quark"`, 1),
		"ids of 64 bits":   strings.Replace(valid, `"spec-id":0`, `"spec-id":4294967296`, 1),
		"updated in 1969":  strings.Replace(valid, updated, `"last-updated-ms":-1`, 1),
		"dangling current": strings.Replace(valid, `"current-snapshot-id":-1`, `"current-snapshot-id":5`, 1),
	} {
		_, err := tables.ParseFile("file:/x.metadata.json", []byte(text))
		if !fault.Is(err, fault.Invalid) || !strings.Contains(err.Error(), "file:/x.metadata.json") {
			t.Errorf("%s: ParseFile() error = %v, want an Invalid fault that names the file", name, err)
		}
	}
}

// With ReferencedSnapshots, the snapshot log is complete.
func TestMetadataFor(t *testing.T) {
	t.Parallel()
	base := create(t, 2)
	for id := int64(1); id <= 5; id++ {
		base = apply(t, base, join(snapshot(id, id-1, id, start+id), setRef("main", id, "")))
	}
	base = apply(t, base, `{"action":"set-snapshot-ref","ref-name":"t","type":"tag","snapshot-id":2}`)
	all, err := base.MetadataFor(tables.AllSnapshots)
	if err != nil || string(all) != string(base.Metadata) {
		t.Errorf("all: %v", err)
	}
	refs, err := base.MetadataFor(tables.ReferencedSnapshots)
	if err != nil {
		t.Fatal(err)
	}
	before, after := metadatatest.Decode(t, all), metadatatest.Decode(t, refs)
	var ids []string
	snapshots, _ := after["snapshots"].([]any)
	for _, s := range snapshots {
		ids = append(ids, fmt.Sprint(s.(map[string]any)["snapshot-id"]))
	}
	if diff := cmp.Diff([]string{"2", "5"}, ids); diff != "" {
		t.Errorf("MetadataFor() snapshot IDs mismatch (-want +got):\n%s", diff)
	}
	delete(before, "snapshots")
	delete(after, "snapshots")
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("MetadataFor() changed other fields (-before +after):\n%s", diff)
	}
	if log, _ := after["snapshot-log"].([]any); len(log) != 5 {
		t.Errorf("the snapshot log has %d entries", len(log))
	}

	// Old metadata without refs has the branch main.
	old := &tables.Table{Metadata: []byte(oldest)}
	if shown, err := old.MetadataFor(tables.ReferencedSnapshots); err != nil || string(shown) != oldest {
		t.Errorf("MetadataFor(ReferencedSnapshots) = %s, %v; want the metadata unchanged", shown, err)
	}
	for _, damaged := range []string{`[`, `{"snapshots":[{}]}`, `{"refs":{"main":{}}}`, `{"snapshots":7}`} {
		if shown, err := (&tables.Table{Metadata: []byte(damaged)}).MetadataFor(tables.ReferencedSnapshots); err == nil {
			t.Errorf("%s was accepted: %s", damaged, shown)
		}
	}
}

func TestSnapshotModes(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]tables.SnapshotMode{"": tables.AllSnapshots, "all": tables.AllSnapshots, "refs": tables.ReferencedSnapshots} {
		if mode, err := tables.ParseSnapshotMode(text); err != nil || mode != want {
			t.Errorf("%q is %q, %v", text, mode, err)
		}
	}
	_, err := tables.ParseSnapshotMode("some")
	metadatatest.CheckError(t, err, fault.IllegalArgument, "Invalid snapshot mode: some")

	all, refs := tables.ETag("file:/a", tables.AllSnapshots), tables.ETag("file:/a", tables.ReferencedSnapshots)
	if all == refs || all == tables.ETag("file:/b", tables.AllSnapshots) || all != tables.ETag("file:/a", tables.AllSnapshots) {
		t.Error("the tags of two locations or modes are equal, or two tags of one are not")
	}
	if len(all) != 34 || !json.Valid([]byte(all)) {
		t.Errorf("tag %s", all)
	}
}
