package commitcheck_test

import (
	"testing"

	"github.com/onceberg/onceberg/internal/commitcheck"
)

func TestFootprintOfTableOrView(t *testing.T) {
	tableMetadata := with(`"last-updated-ms":1`, table(0))
	for operation, c := range map[string]struct {
		metadata          string
		changesWithCommit bool
	}{
		"dropTable":   {metadata: tableMetadata},
		"renameTable": {metadata: tableMetadata},
		"replaceView": {metadata: `{"format-version":1,"view-uuid":"ab"}`, changesWithCommit: true},
	} {
		footprint := func(location, metadata string) string {
			return commitcheck.Object{Location: []byte(location), Metadata: []byte(metadata)}.Footprint(operation, nil)
		}
		before := footprint(`"1.json"`, c.metadata)
		if got := footprint(`"1.json"`, replace(c.metadata, `"ab"`, `"cd"`)); got == before {
			t.Errorf("%s: Footprint = %q for both UUIDs, want different values", operation, got)
		}
		if got := footprint(`"2.json"`, c.metadata) != before; got != c.changesWithCommit {
			t.Errorf("%s: Footprint changed after a commit = %t, want %t", operation, got, c.changesWithCommit)
		}
	}
}

func TestFootprintCoversOnlyRequestedProperties(t *testing.T) {
	body := []byte(`{"updates":{"updated":"1"},"removals":["removed"]}`)
	before := commitcheck.Object{}.Footprint("updateProperties", body)
	for property, want := range map[string]bool{"updated": true, "removed": true, "unrelated": false} {
		namespace := commitcheck.Object{Properties: map[string]string{property: "newer"}}
		if got := namespace.Footprint("updateProperties", body) != before; got != want {
			t.Errorf("Footprint changed after setting %q = %t, want %t", property, got, want)
		}
	}
}

func TestFootprintOfInvalidMetadataIsEmpty(t *testing.T) {
	for name, metadata := range map[string]string{
		"no UUID":      `{"last-updated-ms":1}`,
		"no timestamp": `{"table-uuid":"ab"}`,
		"truncated":    `{"table-uuid":"ab","last-updated-ms":1,"snapshots":[`,
	} {
		object := commitcheck.Object{Location: []byte(`"1.json"`), Metadata: []byte(metadata)}
		if got := object.Footprint("updateTable", nil); got != "" {
			t.Errorf("%s: Footprint = %q, want an empty string", name, got)
		}
	}
}
