//go:build install && platforms

package install

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// newProject runs "gen init" and returns the starter server's directory.
func newProject(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	t.Setenv("GEN", testproc.Build(t, "../..", "./cmd/gen"))
	t.Setenv("TEAM", dir)
	t.Setenv("CLONE", run(t, "../..", "pwd"))
	t.Setenv("GOWORK", "off")
	run(t, "../..", `"$GEN" init --dir "$TEAM"`)
	return dir
}

// TestCheckoutWithCRLF clones a project as Git does on Windows by default.
func TestCheckoutWithCRLF(t *testing.T) {
	run(t, newProject(t), `"$GEN" vendor "$CLONE"; git init -q; git add -A; `+commitAll+`
		git clone -q -c core.autocrlf=true . windows; cd windows
		grep -q $'\r' catalog/server.gen.go onceberg.yaml; grep -qv $'\r' third_party/onceberg/templates/server.tmpl
		go tool gen check; go generate; git diff --exit-code
		echo '// changed' >> catalog/server.gen.go; if go tool gen check; then exit 1; fi`)
}

// upgradeAll upgrades every required module, as update bots do. It is like "go get -u", except that
// it doesn't look for a newer version of onceberg, which may not be published.
const upgradeAll = `go get $(go mod edit -json | jq -r '.Require[].Path | select(. != "` + module + `") + "@upgrade"')`

// upgradeDirect is like upgradeAll, but lets the go command choose the indirect dependencies. In a
// graph as large as the server's, some of them are needed at a commit after their newest release.
const upgradeDirect = `go get $(go mod edit -json | jq -r '.Require[] | select(.Indirect | not) | .Path | select(. != "` + module + `") + "@upgrade"')`

// TestNewestDependencies checks that users can upgrade our dependencies before we do.
func TestNewestDependencies(t *testing.T) {
	t.Setenv("ONCEBERG_TEST_FULL", "1") // for the go test commands below, which have no suite tag
	t.Run("starter server", testUpgradedStarter)
	t.Run("internals", testUpgradedInternals)
}

func testUpgradedStarter(t *testing.T) {
	const adapters = module + "/runtime/echov4 " + module + "/runtime/echov5 " + module + "/tests/mount"
	t.Log(run(t, newProject(t), `echo 'package main; import _ "github.com/labstack/echo/v5"' > echo5.go; go mod tidy
		`+upgradeAll+`
		go mod tidy; go generate; go test -vet=off -short ./... >&2
		go test -mod=mod -vet=off `+adapters+` >&2
		go list -m github.com/labstack/echo/v{4,5} github.com/{uptrace/bun,jackc/pgx/v5,getkin/kin-openapi,oapi-codegen/oapi-codegen/v2}`))
}

// testUpgradedInternals upgrades the modules in a copy of the repository, and runs the tests that
// internals.yaml lists for our dependencies on other people's internals.
func testUpgradedInternals(t *testing.T) {
	tests := listedTests(t)
	root := t.TempDir()
	t.Setenv("COPY", root)
	t.Setenv("GOWORK", "off")
	run(t, "../..", `git ls-files -z --cached --others --exclude-standard | tar -cf - --null -T - | tar -xf - -C "$COPY"`)
	run(t, root, upgradeDirect+"; go mod tidy")

	dirsByModule := map[string][]string{}
	for _, dir := range slices.Sorted(maps.Keys(tests)) {
		name := run(t, filepath.Join(root, dir), `basename "$(go list -m)"`)
		dirsByModule[name] = append(dirsByModule[name], dir)
	}
	for _, name := range slices.Sorted(maps.Keys(dirsByModule)) {
		t.Run(name, func(t *testing.T) {
			dirs := dirsByModule[name]
			if name != path.Base(module) { // a nested module, which must use the upgraded copy
				upgradeNestedModule(t, filepath.Join(root, dirs[0]))
			}
			for _, dir := range dirs {
				t.Run(dir, func(t *testing.T) { requirePass(t, filepath.Join(root, dir), tests[dir]) })
			}
		})
	}
}

// upgradeNestedModule upgrades the module that contains dir. Some module proxies withhold recent
// versions. In that case it skips the test and prints the line that .ci/run reports as NOT RUN.
func upgradeNestedModule(t *testing.T, dir string) {
	output, err := shell(t, dir, `go mod edit -replace "`+module+`=$COPY"; `+upgradeDirect).CombinedOutput()
	if err == nil {
		return
	}
	withheld := regexp.MustCompile(`(\S+@\S+): reading \S+ 403 Forbidden`).FindSubmatch(output)
	if withheld == nil {
		t.Fatalf("upgrading the dependencies failed: %v\n%s", err, output)
	}
	fmt.Fprintf(os.Stdout, "NOT RUN: %s, because the module proxy withholds %s\n", t.Name(), withheld[1])
	t.SkipNow()
}

// listedTests returns the tests in internals.yaml, by package directory.
func listedTests(t *testing.T) map[string][]string {
	text, err := os.ReadFile("internals.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var entries []struct {
		ReliesOn string              `yaml:"relies-on"`
		Tests    map[string][]string `yaml:"tests"`
	}
	if err := yaml.Unmarshal(text, &entries); err != nil {
		t.Fatalf("parsing internals.yaml: %v", err)
	}
	if len(entries) == 0 {
		t.Fatal("internals.yaml has no entries")
	}

	tests := map[string][]string{}
	for _, entry := range entries {
		count := 0
		for dir, names := range entry.Tests {
			tests[dir] = append(tests[dir], names...)
			count += len(names)
		}
		if count == 0 {
			t.Fatalf("internals.yaml lists no test for %q", entry.ReliesOn)
		}
	}
	return tests
}

// requirePass runs the named tests of the package in dir. It fails if any of them fails, doesn't
// exist, or is skipped in whole or in part.
func requirePass(t *testing.T, dir string, names []string) {
	cmd := shell(t, dir, `go test -mod=mod -vet=off -count=1 -json -run '^(`+strings.Join(names, "|")+`)$'`)
	var log strings.Builder
	cmd.Stderr = &log
	events, err := cmd.Output()
	if err != nil {
		t.Errorf("go test: %v", err)
	}

	passed := map[string]bool{}
	for line := range strings.Lines(string(events)) {
		var event struct{ Action, Test, Output string }
		if err := json.Unmarshal([]byte(line), &event); err != nil {
			event.Output = line
		}
		log.WriteString(event.Output)
		switch event.Action {
		case "pass":
			passed[event.Test] = true
		case "skip":
			t.Errorf("%s was skipped", event.Test)
		}
	}
	for _, name := range names {
		if !passed[name] {
			t.Errorf("%s failed or doesn't exist", name)
		}
	}
	if t.Failed() {
		t.Log(log.String())
	}
}
