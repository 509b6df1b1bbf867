//go:build unix

package main

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/internal/testkit"
)

// TestHeavyAction builds a release, and runs the steps of the GitHub Action with it.
func TestHeavyAction(t *testing.T) {
	testkit.Need(t, "bash", "curl")
	t.Parallel()
	text, err := os.ReadFile("../../deploy/conform/action.yml")
	if err != nil {
		t.Fatal(err)
	}
	var action struct {
		Runs struct {
			Steps []struct{ Name, Run string }
		}
	}
	if err := yaml.Unmarshal(text, &action); err != nil {
		t.Fatal(err)
	}
	releases, temp := t.TempDir(), t.TempDir()
	summary := filepath.Join(temp, "summary.md")
	dir, err := filepath.Abs("../../deploy/conform")
	if err != nil {
		t.Fatal(err)
	}
	env := append(os.Environ(),
		"PROGRAMS=conform", "TARGETS="+runtime.GOOS+"/"+runtime.GOARCH, "RELEASES="+(&url.URL{Scheme: "file", Path: releases}).String(), "VERSION=v1.2.3",
		"GITHUB_ACTION_PATH="+dir, "RUNNER_TEMP="+temp, "GITHUB_STEP_SUMMARY="+summary,
		"CONFORM_URL="+startServer(t, `{"idempotency-key-lifetime":"PT0S"}`), "CONFORM_ONLY=server/lifetime")
	run := func(command string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "bash", "-e", "-o", "pipefail", "-c", command)
		cmd.Env = env
		output, err := cmd.CombinedOutput()
		return string(output), err
	}
	release, program := filepath.Join(releases, "download", "v1.2.3"), "conform_"+runtime.GOOS+"_"+runtime.GOARCH
	build := "../../scripts/dist v1.2.3 " + testkit.ShellQuote(release)
	if testkit.Short() { // the settings of scripts/dist need a second compilation of all packages
		build = fmt.Sprintf(`mkdir -p %[1]s && go build -ldflags='-s -X main.release=v1.2.3' -o %[1]s/%[2]s . &&
			cd %[1]s && { sha256sum %[2]s || shasum -a 256 %[2]s; } >SHA256SUMS`, testkit.ShellQuote(release), program)
	}
	if output, err := run(build); err != nil {
		t.Fatalf("building conform failed: %v\n%s", err, output)
	}
	steps := action.Runs.Steps
	if output, err := run(steps[0].Run); err != nil {
		t.Fatalf("step %q failed: %v\n%s", steps[0].Name, err, output)
	}
	if output, err := run(`"$RUNNER_TEMP/conform" --version`); err != nil || !strings.Contains(output, "v1.2.3") {
		t.Errorf("the version is %q, %v", output, err)
	}
	if output, err := run(`cd "$RUNNER_TEMP" && "$GITHUB_ACTION_PATH/install" bin/conform && bin/conform --version`); err != nil {
		t.Errorf("installation with a relative path: %v: %s", err, output)
	}
	output, err := run(steps[1].Run)
	if err == nil || !strings.Contains(output, "::error title=conform server/lifetime::") {
		t.Errorf("step %q returned %v, want an error annotation for server/lifetime:\n%s", steps[1].Name, err, output)
	}
	if text, err := os.ReadFile(summary); err != nil || !strings.Contains(string(text), "server/lifetime (must, wrong data)") {
		t.Errorf("the job summary is %q, %v", text, err)
	}

	output, err = run("export SUITE=catalog CONFORM_ONLY=getConfig/schema\n" + steps[1].Run)
	if err == nil || !strings.Contains(output, "::error title=conform getConfig/schema::in a 200 response, /defaults") {
		t.Errorf("the catalog suite: %v: %s", err, output)
	}

	if err := os.WriteFile(filepath.Join(release, program), []byte("changed"), 0o600); err != nil {
		t.Fatal(err)
	}
	if output, err := run(steps[0].Run); err == nil {
		t.Errorf("a program with a wrong checksum is installed: %s", output)
	}
}
