//go:build compat

package compat

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/tests/compat/internal/releases"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const module = "github.com/onceberg/onceberg"

// baselineCommits lists the releases that must stay compatible, oldest first.
var baselineCommits = releases.Commits

var selection = flag.String("releases", "all", "the releases to test: all, latest, earlier, or the older or newer half of earlier")

// latestCommit returns the commit of the latest release.
func latestCommit() string { return releases.Latest() }

// isSelected reports whether the -releases flag includes a release.
func isSelected(commit string) bool {
	return slices.Contains(selectionsOf(commit), *selection)
}

// selectionsOf returns the values of the -releases flag that include a release. The earlier releases
// are split by age, because some tests need both 865bd0a and 86d6441, and skip without either.
func selectionsOf(commit string) []string {
	earlier := baselineCommits[:len(baselineCommits)-1]
	switch {
	case commit == latestCommit():
		return []string{"all", "latest"}
	case slices.Contains(earlier[len(earlier)/2:], commit):
		return []string{"all", "earlier", "newer"}
	}
	return []string{"all", "earlier", "older"} // includes 99eff37, which has only stored data
}

// releaseOf returns a baseline. It skips the test if that release is not selected.
func releaseOf(t testing.TB, commit string) release {
	t.Helper()
	if !isSelected(commit) {
		t.Skipf("-releases %s does not include %s", *selection, commit)
	}
	return baselines[slices.IndexFunc(baselines, func(r release) bool { return r.commit == commit })]
}

// release locates the source and binaries of one onceberg version.
type release struct{ commit, source, binDir string }

var (
	baselines []release
	current   release
)

// forEachBaseline runs a test for each earlier release.
func forEachBaseline(t *testing.T, test func(t *testing.T, baseline release)) {
	for _, baseline := range baselines {
		t.Run(baseline.commit, func(t *testing.T) { test(t, baseline) })
	}
}

func TestMain(m *testing.M) {
	if flag.Parse(); !slices.Contains([]string{"all", "latest", "earlier", "older", "newer"}, *selection) {
		fmt.Fprintf(os.Stderr, "-releases is %q; want all, latest, earlier, older or newer\n", *selection)
		os.Exit(2)
	}
	os.Unsetenv("ONCEBERG_SPEC_DIR") // baseline servers reject unknown variables
	dir, err := os.MkdirTemp("", "onceberg-compat-")
	if err == nil {
		err = buildReleases(dir)
	}
	code := 1
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	} else {
		code = testdb.Main(m).Run()
	}
	os.RemoveAll(dir)
	os.Exit(code)
}

func buildReleases(dir string) error {
	root, err := filepath.Abs("../../../..")
	if err != nil {
		return err
	}
	current = release{"HEAD", root, filepath.Join(dir, "current")}
	for _, commit := range baselineCommits {
		if !isSelected(commit) {
			continue
		}
		source, err := testproc.ReleaseSource(commit)
		if err != nil {
			return err
		}
		baselines = append(baselines, release{commit, source, filepath.Join(dir, commit)})
	}
	for _, r := range append([]release{current}, baselines...) {
		if err := r.build(); err != nil {
			return err
		}
	}
	return nil
}

// build builds a release's binaries. Like testproc.Program, it uses "go run", which keeps linked
// binaries in the build cache, so this checkout's are shared with other tests.
func (r release) build() error {
	if err := os.Mkdir(r.binDir, 0o700); err != nil {
		return err
	}
	for _, name := range []string{"gen", "conform", "server", "proxy"} {
		if name == "proxy" && r.commit == "a6b550e" {
			continue
		}
		cmd := command(r.source, "go", "run", "-exec", "cp", "./cmd/"+name, r.binary(name))
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", cmd, err, out)
		}
	}
	return nil
}

// command returns a command that runs in dir.
func command(dir, binary string, args ...string) *exec.Cmd {
	cmd := exec.Command(binary, args...)
	cmd.Dir = dir
	return cmd
}

// run runs a command in dir and returns its standard output.
func run(t testing.TB, dir, binary string, args ...string) string {
	t.Helper()
	return testproc.Output(t, command(dir, binary, args...))
}

func (r release) binary(name string) string { return filepath.Join(r.binDir, name) }

// serve migrates a catalog server's database, starts the server, and returns its URL.
func serve(t testing.TB, server string, flags ...string) string {
	t.Helper()
	dir := t.TempDir()
	flags = append([]string{"--listen=127.0.0.1:0", "--idempotency.enabled", "--idempotency.store-type=sql"}, flags...)
	run(t, dir, server, append([]string{"migrate"}, flags...)...)
	url, _ := testproc.Serve(t, command(dir, server, flags...))
	return url
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	check(t, err)
	return string(content)
}

func writeFile(t testing.TB, path, content string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(t, os.WriteFile(path, []byte(content), 0o600))
}
