package generator_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/spec"
)

// yamlProject has one file of each kind that gen reads.
var yamlProject = map[string]string{
	"onceberg.yaml": `spec: "api.yaml"
overlays:
  - 'overlay.yaml'
# Clients send a key.
also: [send]
rules:
  send:
    effect: unknown
  other: {effect: "unknown"}
raw:
  - A
  - B
validate: true
`,
	"api.yaml": `openapi: 3.1.0
info: {title: "Mail", version: '1'}
paths:
  /letters:
    post:
      operationId: send
      description: |
        Sends a letter. It's [usually] fast.
        Note: "fast" means a day.
      parameters:
        - name: urgent
          in: query
          schema: {type: boolean}

      responses:
        '200':
          description: "sent"
          content:
            application/json:
              schema:
                $ref: 'letter.yaml'
        '404': {description: no such address}
`,
	"letter.yaml": `type: object
required: [to, "text"]
properties:
    to:
        type: string
        pattern: '^[a-z]+$'
    text:
        type: string
        enum:
        - "hello"
        - bye
`,
	"overlay.yaml": `overlay: 1.0.0
actions:
  - target: "$.paths['/letters'].post"
    update:
      tags: [mail]
      summary: 'Send'
  - target: $.info
    update: {title: Post}
`,
}

// typos each change one line, or leave it alone if their pattern doesn't match.
var typos = []struct{ name, pattern, replacement string }{
	{"one space more", `^`, " "},
	{"two spaces more", `^`, "  "},
	{"four spaces more", `^`, "    "},
	{"one space less", `^ `, ""},
	{"two spaces less", `^  `, ""},
	{"four spaces less", `^    `, ""},
	{"tab", `^ +`, "\t"},
	{"tab after spaces", `^( +) `, "$1\t"},
	{"unclosed quote", `["']([^"']*)$`, "$1"},
	{"unclosed bracket", `[\]}]$`, ""},
}

// checkTypos makes each typo on up to count random lines where it breaks the syntax, and checks
// that load reports a line soon after it, where the parser had to stop. For an unclosed quote or
// bracket, the error may instead name the line as the start of the construct.
func checkTypos(t *testing.T, file, text string, count int, load func(text string) error) {
	t.Helper()
	random := rand.New(rand.NewPCG(1, 2))
	lines := strings.Split(text, "\n")
	position := regexp.MustCompile(file + `:(?: line )?(\d+): invalid YAML`)
	for _, typo := range typos {
		pattern := regexp.MustCompile(typo.pattern)
		remaining := count
		for _, i := range random.Perm(len(lines)) {
			if remaining == 0 || !pattern.MatchString(lines[i]) {
				continue
			}
			changed := slices.Clone(lines)
			changed[i] = pattern.ReplaceAllString(lines[i], typo.replacement)
			broken := strings.Join(changed, "\n")
			if yaml.Unmarshal([]byte(broken), new(yaml.Node)) == nil {
				continue
			}
			remaining--
			message, line := fmt.Sprint(load(broken)), 0
			if match := position.FindStringSubmatch(message); match != nil {
				line, _ = strconv.Atoi(match[1])
			}
			namesStart := strings.HasSuffix(message, fmt.Sprint("starts on line ", i+1))
			if line <= i || (line > i+20 && !namesStart) {
				t.Errorf("%s on line %d (%q): error = %s, want %s and a line nearby", typo.name, i+1, changed[i], message, file)
			}
		}
	}
}

// loadProjectWith loads yamlProject with one of its files replaced.
func loadProjectWith(t *testing.T, file, text string) error {
	files := maps.Clone(yamlProject)
	files[file] = text
	dir := filepath.Dir(writeFiles(t, files).Spec)
	c, err := generator.ReadConfig(filepath.Join(dir, "onceberg.yaml"))
	if err == nil {
		_, err = generator.Settings{Config: c}.Analyze([]byte(files["api.yaml"]))
	}
	return err
}

func TestSyntaxErrorLineInEachKindOfFile(t *testing.T) {
	t.Parallel()
	for file, text := range yamlProject {
		checkTypos(t, file, text, 100, func(broken string) error { return loadProjectWith(t, file, broken) })
	}
}

func TestHeavySyntaxErrorLineInIcebergSpec(t *testing.T) {
	t.Parallel()
	checkTypos(t, "api.yaml", string(spec.Document()), 3, func(broken string) error {
		_, _, err := document.Load("api.yaml", []byte(broken))
		return err
	})
}

func TestTruncatedSpecShowsTwentyErrors(t *testing.T) {
	t.Parallel()
	truncated, _, _ := strings.Cut(string(spec.Document()), "\ncomponents:")
	_, err := generator.Settings{Config: defaultConfig()}.Analyze([]byte(truncated))
	var joined interface{ Unwrap() []error }
	if !errors.As(err, &joined) || !errors.As(err, new(*document.Error)) {
		t.Fatalf("Analyze error = %v, want a list of *document.Error", err)
	}
	total := len(joined.Unwrap())
	want := fmt.Sprintf("and %d more (%d errors in total)", total-20, total)
	if lines := strings.Split(err.Error(), "\n"); len(lines) != 21 || lines[20] != want {
		t.Errorf("Analyze error has %d lines ending in %q, want 21 ending in %q", len(lines), lines[len(lines)-1], want)
	}
}
