package main

import (
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// TestDemo runs the demo as "make demo-server" does.
func TestDemo(t *testing.T) {
	testkit.Need(t, "cp")
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	var out strings.Builder
	if err := run(t.Context(), &out); err != nil {
		t.Error(err)
	}
	for _, part := range []string{
		": status 0, replayed: false\n  attempt 2, key ",
		": status 200, replayed: true\n  The table has 3 rows.\n",
		"The append failed: ",
		"Appending the rows again.\n  The table has 6 rows.\n",
	} {
		if !strings.Contains(out.String(), part) {
			t.Errorf("the output lacks %q", part)
		}
	}
	if t.Failed() {
		t.Log(&out)
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("the demo left %v (%v)", left, err)
	}
}
