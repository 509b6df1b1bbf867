package views_test

import (
	"bytes"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/views"
)

func TestRepairInvalidDefault(t *testing.T) {
	t.Parallel()
	broken := create(t, "")
	broken.Metadata = bytes.Replace(broken.Metadata, []byte(`"type":"int"`), []byte(`"type":"int","write-default":3000000000`), 1)
	_, err := views.ParseFile("x", broken.Metadata)
	metadatatest.CheckError(t, err, fault.Invalid, "Invalid default for id")
	repaired := apply(t, broken, `{"action":"add-schema","schema":`+schema+`}`,
		`{"action":"add-view-version","view-version":`+version(2, -1, "spark:select 1", "trino:select 2")+`}`,
		`{"action":"set-current-view-version","view-version-id":-1}`,
		`{"action":"set-properties","updates":{"version.history.num-entries":"1"}}`)
	if _, err := views.ParseFile("x", repaired.Metadata); err != nil {
		t.Error(err)
	}
}
