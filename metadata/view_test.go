package metadata_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/metadata"
)

// The generated models of version 1 encode a view without a time in this way.
func TestViewWithZeroTimeGetsCurrentTime(t *testing.T) {
	t.Parallel()
	view := must(metadata.CreateView([]byte(`{"name": "v", `+schema+`, "view-version": {"timestamp-ms": 0,
		"default-namespace": [], "representations": [{"type": "sql", "sql": "select 1", "dialect": "spark"}]}}`), "/v"))
	if strings.Contains(string(view.JSON()), `"timestamp-ms":0`) {
		t.Errorf("the view is from 1970: %s", view.JSON())
	}
}
