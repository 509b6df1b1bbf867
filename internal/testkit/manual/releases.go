//go:build unix

package manual

import (
	"os/exec"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// InitWithRelease runs an earlier release's "gen init". The new project depends on that release's
// library.
func (r *Reader) InitWithRelease(commit string) {
	source, err := testproc.ReleaseSource(commit)
	if err != nil {
		r.t.Fatal(err)
	}
	cmd := exec.CommandContext(r.t.Context(), "go", "run", "./cmd/gen", "init", "--dir", r.Folder)
	cmd.Dir = source // gen uses the library from the checkout that it runs in
	testproc.Output(r.t, cmd)
}

// UpgradeLibrary points the project at a checkout and follows the steps in its docs/upgrade.md that
// apply to every server.
func (r *Reader) UpgradeLibrary(checkout string) {
	r.Run("go mod edit -replace github.com/onceberg/onceberg=" + testkit.ShellQuote(checkout))
	r.Follow(Between(r.t, Read(r.t, checkout, "docs/upgrade.md"), "\n## Your own server\n", "\n### "))
}
