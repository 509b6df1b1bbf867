//go:build corpus

package golden

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

var wholeCorpus = flag.Bool("whole", false, "compile and compare all specs, which takes minutes")

// upstreamFacts lists, for each release of the Iceberg spec, how many operations it has and how
// many of them declare the key.
var upstreamFacts = []struct {
	file, pkg             string
	operations, declaring int
}{
	{"iceberg-main-2026-12-30.yaml", "icebergmain", 35, 17},
	{"iceberg-main-2026-08-21.yaml", "icebergaugust", 35, 17},
	{"iceberg-1.11.0.yaml", "iceberg111", 32, 16},
	{"iceberg-1.6.1.yaml", "iceberg161", 25, 0},
}

// TestCorpusIceberg generates code from each release of the Iceberg spec. The code must compile,
// pass go vet, and round-trip values without losing a field.
func TestCorpusIceberg(t *testing.T) {
	t.Parallel()
	m := newModule(t)
	analyses, packages := map[string]*generator.Analysis{}, map[string][]subject{}
	for _, f := range upstreamFacts {
		spec := upstream.Spec(t, f.file)
		a := m.generate(t, f.pkg, spec, specConfig(f.file))
		if got := len(a.Plan.Operations); got != f.operations {
			t.Errorf("%s: %d operations, want %d", f.file, got, f.operations)
		}
		if got := a.Plan.CountMutationsWithKey(); got != f.declaring {
			t.Errorf("%s: %d operations declare the key, want %d", f.file, got, f.declaring)
		}
		analyses[f.pkg], packages[f.pkg] = a, subjects(t, a, m.path(f.pkg))
	}
	program := buildHarness(t, m, packages)
	m.runGo(t, "vet", "./...")
	for _, pkg := range sortedKeys(packages) {
		t.Run(pkg, func(t *testing.T) {
			t.Parallel()
			checkSubjects(t, program, pkg, analyses[pkg], packages[pkg])
		})
	}
}

// TestCorpusCodeWithoutDescriptions checks that stripping the descriptions from the Iceberg spec
// doesn't change the generated code, provided that doc comments are off or come from a summaries
// file.
func TestCorpusCodeWithoutDescriptions(t *testing.T) {
	t.Parallel()
	for _, f := range upstreamFacts {
		t.Run(f.pkg, func(t *testing.T) {
			t.Parallel()
			spec := upstream.Spec(t, f.file)
			stripped, err := generator.CopyWithoutDescriptions(f.file, spec, "a test")
			if err != nil {
				t.Fatal(err)
			}
			for _, comments := range []generator.DocComments{generator.FromSummaries, generator.NoComments} {
				full := generatedFiles(t, f.file, spec, comments)
				bare := generatedFiles(t, f.file, stripped, comments)
				if len(full) == 0 || len(full) != len(bare) {
					t.Fatalf("%s: %d files from upstream's, %d from ours", comments, len(full), len(bare))
				}
				for name, text := range full {
					if !bytes.Equal(text, bare[name]) {
						t.Errorf("%s: %s differs: %s", comments, name, firstDifference(text, bare[name]))
					}
				}
			}
		})
	}
}

func generatedFiles(t *testing.T, name string, spec []byte, comments generator.DocComments) map[string][]byte {
	t.Helper()
	c := specConfig(name)
	c.DocComments = comments
	if comments == generator.FromSummaries {
		c.Summaries = filepath.Join(projectRoot(t), "spec", "summaries.yaml")
	}
	c.Out = t.TempDir()
	if _, err := generate(spec, c); err != nil {
		t.Fatal(err)
	}
	return readDir(t, c.Out)
}

// readDir returns the contents of the files in dir, keyed by name.
func readDir(t testing.TB, dir string) map[string][]byte {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for _, entry := range entries {
		files[entry.Name()] = read(t, filepath.Join(dir, entry.Name()))
	}
	return files
}

// earlierIceberg matches the earlier Iceberg specs, which TestCorpusIceberg already compiles, and
// near copies of them.
var earlierIceberg = regexp.MustCompile(`^iceberg-\d|/iceberg-rest-catalog|-vendored`)

// TestCorpusCompiles generates code from each public spec with request validation on, and compiles
// it. Without -whole, it skips earlierIceberg and alternates between the model versions.
func TestCorpusCompiles(t *testing.T) {
	t.Parallel()
	m := newModule(t)
	for i, name := range upstream.Find(t, ".") {
		if !*wholeCorpus && earlierIceberg.MatchString(name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			c := specConfig(upstream.Path(t, name))
			c.ValidateRequests = true
			pkg := fmt.Sprint("spec", i)
			a := m.generate(t, pkg, upstream.Spec(t, name), c)
			m.runGo(t, "build", "./"+pkg)
			warnings := a.Warnings
			if name == "corpus/prs/pr17543.yaml" { // under /v2/{prefix}, the prefix "v1" looks like /v1
				if len(warnings) == 0 || !strings.Contains(warnings[0], "may mistake listTables for listTablesV2") {
					t.Fatalf("want a warning about the two versions, got %q", warnings)
				}
				warnings = warnings[1:]
			}
			for _, warning := range warnings {
				isNameConflict := strings.Contains(warning, "would not compile") || strings.Contains(warning, "two Go types")
				if isNameConflict || strings.HasPrefix(name, "corpus/prs/") {
					t.Errorf("unexpected warning: %s", warning)
				}
			}
			t.Logf("%d operations, %d warnings", len(a.Plan.Operations), len(a.Warnings))
		})
	}
}
