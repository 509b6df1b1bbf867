//go:build corpus

package golden

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/report"
	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

// incompatibleSymbol extracts the symbol from a line of apidiff's output, such as "-
// (*Term).FromReference: removed".
var incompatibleSymbol = regexp.MustCompile(`(?m)^- (?:\(\*)?(\w+)\)?(\.\w+)?.*`)

// TestCorpusDiffAgreesWithApidiff compares the generated code for every ordered pair of Iceberg
// specs: gen diff must flag each symbol that apidiff reports as incompatible. Without -whole, it
// uses only the newest spec and that of Iceberg 1.11.
func TestCorpusDiffAgreesWithApidiff(t *testing.T) {
	t.Parallel()
	apidiff := strings.TrimSpace(output(t, filepath.Join(projectRoot(t), "tools/release"), "go", "tool", "-n", "apidiff"))
	names := []string{upstream.Files[0], "iceberg-1.11.0.yaml"}
	if *wholeCorpus {
		names = slices.Concat(upstream.Files, upstream.Find(t, "corpus/prs"),
			[]string{"corpus/family/lakekeeper-rest-catalog.yaml", "corpus/family/duckdb-vendored.yaml"})
	}
	m, breaks := newModule(t), 0
	var analyses []*generator.Analysis
	for i, name := range names {
		c := specConfig(upstream.Path(t, name))
		c.Router = "http"
		analyses = append(analyses, m.generate(t, "api", upstream.Spec(t, name), c))
		m.runGo(t, "build", "./api")
		output(t, m.dir, apidiff, "-w", fmt.Sprint(i), "./api")
	}
	for pair := range len(names) * len(names) {
		old, new := pair/len(names), pair%len(names)
		if old == new {
			continue
		}
		d, err := report.CompareWithCode(analyses[old], analyses[new])
		if err != nil {
			t.Fatal(err)
		}
		incompatible := output(t, m.dir, apidiff, "-incompatible", fmt.Sprint(old), fmt.Sprint(new))
		for _, match := range incompatibleSymbol.FindAllStringSubmatch(incompatible, -1) {
			breaks++
			if !slices.ContainsFunc(d.Go, func(c report.GoChange) bool { return c.Symbol == match[1]+match[2] && len(c.Breaks) > 0 }) {
				t.Errorf("%s to %s: gen diff misses %s", names[old], names[new], match[0])
			}
		}
	}
	if t.Logf("%d specs, %d breaks", len(names), breaks); breaks == 0 {
		t.Error("apidiff found no incompatible changes, want at least one")
	}
}

func output(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("running %s %q: %v", program, args, err)
	}
	return string(out)
}
