//go:build unix

package manual

import (
	"os/exec"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// InitWithRelease runs "gen init" of an earlier release. The new project uses the library of that release.
func (r *Reader) InitWithRelease(commit string) {
	source, err := testproc.ReleaseSource(commit)
	if err != nil {
		r.t.Fatal(err)
	}
	cmd := exec.CommandContext(r.t.Context(), "go", "run", "./cmd/gen", "init", "--dir", r.Folder)
	cmd.Dir = source // gen takes the library from the checkout in which it runs
	testproc.Output(r.t, cmd)
}

// UpgradeLibrary points the project to a checkout, and follows the steps of its upgrade page for every server.
func (r *Reader) UpgradeLibrary(checkout string) {
	r.Run("go mod edit -replace 'github.com/onceberg/onceberg=" + checkout + "'")
	r.Follow(Between(r.t, Read(r.t, checkout, "docs/upgrade.md"), "\n## Your own server\n", "\n### "))
}
