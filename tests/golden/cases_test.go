package golden

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/plan"
)

var update = flag.Bool("update", false, "write the expected files of the cases")

// The files of a case. Every case has a spec, and either plan.json and repairs.txt, or error.txt.
// The optional snippets.txt holds generated declarations, each under a "=== name" line; to capture
// another one, add its line and run the test with -update.
const (
	specYAML     = "openapi.yaml"
	specJSON     = "openapi.json"
	caseConfig   = generator.ConfigFile
	planFile     = "plan.json"
	repairsFile  = "repairs.txt"
	snippetsFile = "snippets.txt"
	errorFile    = "error.txt"
)

var caseFiles = []string{specYAML, specJSON, caseConfig, planFile, repairsFile, snippetsFile, errorFile}

// goldenCase is one directory under cases.
type goldenCase struct {
	name, dir string
	config    generator.Config
	configErr error
	spec      []byte
}

// strayFile matches the files that file managers, editors and merge tools leave behind.
var strayFile = regexp.MustCompile(`^[.#]|(~|\.bak|\.orig|\.rej|Thumbs\.db|desktop\.ini)$`)

func readCases(t *testing.T) []goldenCase {
	t.Helper()
	entries, err := os.ReadDir("cases")
	if err != nil {
		t.Fatal(err)
	}
	var cases []goldenCase
	for _, entry := range entries {
		if !entry.IsDir() || strayFile.MatchString(entry.Name()) {
			continue
		}
		c := goldenCase{name: entry.Name(), dir: filepath.Join("cases", entry.Name())}
		files, err := os.ReadDir(c.dir)
		if err != nil {
			t.Fatal(err)
		}
		files = slices.DeleteFunc(files, func(f os.DirEntry) bool { return strayFile.MatchString(f.Name()) })
		if len(files) == 0 { // Git leaves a removed case's directory behind if it holds a stray file
			continue
		}
		has := map[string]bool{}
		for _, f := range files {
			if !slices.Contains(caseFiles, f.Name()) {
				t.Errorf("%s/%s is not a file of a case; the files are %s", c.dir, f.Name(), strings.Join(caseFiles, ", "))
			}
			has[f.Name()] = true
		}
		spec := specYAML
		if has[specJSON] {
			spec = specJSON
		}
		if has[specYAML] == has[specJSON] {
			t.Errorf("%s must have either %s or %s", c.dir, specYAML, specJSON)
			continue
		}
		c.config = generator.DefaultConfig()
		if has[caseConfig] {
			c.config, c.configErr = generator.ReadConfig(filepath.Join(c.dir, caseConfig))
			if c.config.Summaries != "" {
				c.config.Summaries = filepath.Join(c.dir, filepath.Base(c.config.Summaries))
			}
		}
		c.config.Spec = spec
		c.config.ValidateRequests = false // see specConfig
		c.spec = read(t, filepath.Join(c.dir, spec))
		cases = append(cases, c)
	}
	return cases
}

// pkg returns the name of the generated package.
func (c goldenCase) pkg() string { return strings.ReplaceAll(c.name, "-", "") }

// TestCases generates code for each directory under cases and compares the results with the golden
// files there.
func TestCases(t *testing.T) {
	t.Parallel()
	m := newModule(t)
	for _, c := range readCases(t) {
		t.Run(c.name, func(t *testing.T) {
			a, err := c.generate(m)
			if err != nil {
				c.compareFile(t, errorFile, []byte(err.Error()+"\n"))
				c.rejectFiles(t, planFile, repairsFile, snippetsFile)
				if files, err := os.ReadDir(m.path(c.pkg())); err == nil {
					t.Errorf("the generator returned an error, but wrote %d files", len(files))
				}
				return
			}
			c.rejectFiles(t, errorFile)
			c.compareFile(t, planFile, planJSON(a.Plan))
			c.compareFile(t, repairsFile, repairLines(a))
			c.expectSnippets(t, m)
		})
	}
}

// TestHeavyCases compiles the code for each valid case, and round-trips random values of every
// schema.
func TestHeavyCases(t *testing.T) {
	t.Parallel()
	m := newModule(t)
	packages := map[string][]subject{}
	analyses := map[string]*generator.Analysis{}
	for _, c := range readCases(t) {
		if _, err := os.Stat(filepath.Join(c.dir, errorFile)); err == nil {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			a, err := c.generate(m)
			if err != nil {
				t.Fatal(err)
			}
			analyses[c.pkg()] = a
			packages[c.pkg()] = subjects(t, a, m.path(c.pkg()))
		})
	}
	checkLossless(t, m, analyses, packages)
}

// checkLossless compiles the generated packages, and round-trips random values of their schemas.
func checkLossless(t *testing.T, m *module, analyses map[string]*generator.Analysis, packages map[string][]subject) {
	t.Helper()
	if t.Failed() || len(packages) == 0 {
		return
	}
	program := buildHarness(t, m, packages)
	m.vet(t)
	for _, pkg := range sortedKeys(packages) {
		t.Run("lossless/"+pkg, func(t *testing.T) {
			t.Parallel()
			checkSubjects(t, program, pkg, analyses[pkg], packages[pkg])
		})
	}
}

func (c goldenCase) generate(m *module) (*generator.Analysis, error) {
	if c.configErr != nil {
		return nil, errors.New(strings.ReplaceAll(c.configErr.Error(), c.dir+string(filepath.Separator), ""))
	}
	c.config.Out = m.path(c.pkg())
	if c.config.Package == generator.DefaultConfig().Package {
		c.config.Package = c.pkg()
	}
	return generate(c.spec, c.config)
}

// compareFile compares got with a golden file, or rewrites the file under -update.
func (c goldenCase) compareFile(t *testing.T, file string, got []byte) {
	t.Helper()
	path := filepath.Join(c.dir, file)
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s is missing; it would contain:\n%s", path, got)
		return
	}
	if !bytes.Equal(want, got) {
		t.Errorf("%s differs: %s\ngot:\n%s", path, firstDifference(want, got), got)
	}
}

// rejectFiles fails the test if the case has any of files, which would contradict the generator's
// result. Under -update it deletes them instead.
func (c goldenCase) rejectFiles(t *testing.T, files ...string) {
	t.Helper()
	for _, file := range files {
		path := filepath.Join(c.dir, file)
		if _, err := os.Stat(path); err != nil {
			continue
		}
		if !*update {
			t.Errorf("%s exists, but the generator did not return this result", path)
			continue
		}
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
}

// planJSON renders a plan's operations in the format of plan.json.
func planJSON(p *plan.Plan) []byte {
	type operation struct {
		ID           string   `json:"id"`
		Method       string   `json:"method"`
		Path         string   `json:"path"`
		Status       int      `json:"status"`
		Idempotent   bool     `json:"idempotent"`
		DeclaredAt   string   `json:"declared_at"`
		Final        []string `json:"final_statuses"`
		Released     []string `json:"released_statuses"`
		StateUnknown bool     `json:"state_unknown,omitempty"`
		OAuthErrors  bool     `json:"oauth_errors,omitempty"`
		Secrets      []string `json:"secret_fields,omitempty"`
	}
	operations := []operation{}
	for _, op := range p.Operations {
		o := operation{
			ID: op.ID, Method: op.Method, Path: op.Path, Status: op.Status, Idempotent: op.Idempotent, DeclaredAt: op.DeclaredAt,
			Final: op.FinalStatuses, Released: op.ReleasedStatuses, StateUnknown: op.StateUnknown, OAuthErrors: op.OAuthErrors,
		}
		for _, s := range op.Secrets {
			pointer := s.Pointer
			if s.Entries {
				pointer += " (entries)"
			}
			o.Secrets = append(o.Secrets, pointer)
		}
		operations = append(operations, o)
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(map[string]any{"key_header": p.KeyHeader, "operations": operations}); err != nil {
		panic(err)
	}
	return out.Bytes()
}

func repairLines(a *generator.Analysis) []byte {
	var out bytes.Buffer
	for _, r := range a.Repairs {
		fmt.Fprintf(&out, "%s %s\n    %s\n", r.Name, r.Pointer, r.Reason)
	}
	for _, warning := range a.Warnings {
		fmt.Fprintf(&out, "warning: %s\n", warning)
	}
	return out.Bytes()
}
