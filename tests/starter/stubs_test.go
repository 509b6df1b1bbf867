package starter

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/manual"
)

// TestStubsPage follows the manual from an empty directory to a server that passes conform, and
// then through a spec update.
func TestStubsPage(t *testing.T) {
	testkit.SkipIfShort(t, "builds a server and its tests twice")
	t.Parallel()
	checkout, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	r := manual.NewReader(t)
	r.AddToPath(filepath.Dir(buildConform(t)))
	r.Machine = strings.NewReplacer(
		// gen takes the library from the checkout in which it runs.
		"gen init --generate", fmt.Sprintf("(cd '%s' && '%s' init --generate --dir '%s')", checkout, buildGen(t), r.Folder),
		"conform --token", "conform --pause 1ms --token",
		// The vet subset of go test would analyze every dependency again.
		"go test ", "go test -vet=off ",
	)
	r.Follow(manual.Read(t, root, "docs/generator/stubs.md"))
	r.Run("go tool gen stubs --dir server --all; go tool gen check; go vet ./...; gofmt -d .")
}
