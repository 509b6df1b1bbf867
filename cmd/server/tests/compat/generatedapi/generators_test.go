//go:build compat

package generatedapi

import (
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/tests/compat/internal/releases"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var (
	oldCommit = flag.String("old", releases.Previous, "the commit for whose generated code the programs were written")
	newCommit = flag.String("new", "", "the commit that generates the code again; empty selects this checkout")
)

func TestOwnSpecs(t *testing.T) { compareAll(t, ownProjects(t)) }

func TestPublicSpecs(t *testing.T) { compareAll(t, publicProjects(t)) }

// compareAll compares each project's generated code, and fails on a break that the changelog doesn't
// accept.
func compareAll(t *testing.T, projects []project) {
	old := buildVersion(t, *oldCommit)
	new := buildVersion(t, *newCommit)
	for _, p := range projects {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			breaks, err := compare(old, new, p, t.TempDir())
			if errors.Is(err, errNeverGenerated) && mayBeRejected(p) {
				t.Skip(err)
			}
			if err != nil {
				t.Fatal(err)
			}
			for i, text := range breaks {
				breaks[i] = p.name + ": " + text
			}
			for _, text := range releases.Unlisted(t, root, breaks) {
				t.Error(text)
			}
		})
	}
}

// mayBeRejected reports whether the old gen may reject a project, as invalid or as needing a newer
// feature. Every release accepts the Iceberg spec, so a mistake in gen's arguments cannot silently
// skip all comparisons.
func mayBeRejected(p project) bool { return !strings.HasPrefix(p.name, "iceberg/") }

// version is the gen command and the library of one commit.
type version struct {
	gen    string // the path of the binary
	source string // the root directory
}

// buildVersion builds gen at a commit. An empty commit selects this checkout.
func buildVersion(t *testing.T, commit string) version {
	t.Helper()
	source := root
	if commit != "" {
		var err error
		if source, err = testproc.ReleaseSource(commit); err != nil {
			t.Fatal(err)
		}
	}
	gen := filepath.Join(t.TempDir(), "gen")
	// Unlike "go build", "go run" keeps the linked binary in the build cache.
	if _, err := output(source, "go", "run", "-exec", "cp", "./cmd/gen", gen); err != nil {
		t.Fatal(err)
	}
	return version{gen, source}
}

var errNeverGenerated = errors.New("no program can use this spec, because the old gen refuses it")

// staleCodeCompiles is the break of a gen that writes other code without renaming the constant.
const staleCodeCompiles = "stale code still compiles; rename the constant runtime.SupportsGeneratedCode..."

// compare generates a project into an empty directory with both versions. It returns the ways in
// which a program for the old version could break with the new one.
func compare(old, new version, p project, dir string) (breaks []string, err error) {
	generate := func(v version, out string) error {
		_, err := output(p.dir, v.gen, slices.Concat(p.flags, []string{"--out", out, "--package", "api"})...)
		return err
	}
	oldCode := filepath.Join(dir, "old")
	newCode := filepath.Join(dir, "new")
	if err := generate(old, oldCode); err != nil {
		return nil, fmt.Errorf("%w: %w", errNeverGenerated, err)
	}
	if err := generate(new, newCode); err != nil {
		return []string{"the new gen refuses the spec: " + err.Error()}, nil
	}

	oldPackage, err := loadPackage(oldCode, old.source)
	if err != nil {
		return nil, fmt.Errorf("the old code does not compile: %w", err)
	}
	newPackage, err := loadPackage(newCode, new.source)
	if err != nil {
		return nil, fmt.Errorf("the new code does not compile: %w", err)
	}
	breaks = findBreaks(oldPackage, newPackage)

	_, difference := output(dir, "diff", "-rq", "old", "new")
	if _, err := loadPackage(oldCode, new.source); err == nil && difference != nil {
		breaks = append(breaks, staleCodeCompiles)
	}
	return breaks, nil
}
