//go:build install

package install

import (
	"strings"
	"testing"
)

func TestOnlyMainNeedsPin(t *testing.T) {
	t.Setenv("GITHUB_EVENT_NAME", "")
	const edit = "echo >>store/store.go; "
	run(t, publish(t), "scripts/library-version check-main; "+edit+commitAll)
	for name, test := range map[string]struct {
		script   string
		needsPin bool
	}{
		"main":                    {"true", true},
		"detached":                {"git checkout -q --detach", true},
		"main under another name": {"git checkout -qb build", true},
		"clone without main":      {"git branch -m trunk; git remote remove origin", true},
		"push to GitHub":          {"export GITHUB_EVENT_NAME=push", true},
		"pull request on GitHub":  {"git checkout -q --detach; export GITHUB_EVENT_NAME=pull_request", false},
		"branch with a commit":    {"git checkout -qb fix; " + edit + commitAll, false},
		"branch with an edit":     {edit + "git checkout -qb fix", false},
	} {
		out, err := shell(t, t.TempDir(), `git clone -q --shared "$CLONE" .; `+test.script+"; scripts/library-version check-main").CombinedOutput()
		if (err != nil) != test.needsPin || strings.Contains(string(out), "run make pin") != test.needsPin {
			t.Errorf("%s: check-main error = %v, want a request to run make pin = %t; output:\n%s", name, err, test.needsPin, out)
		}
	}
}
