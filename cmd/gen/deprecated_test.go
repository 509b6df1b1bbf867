package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const desk = `openapi: 3.1.0
info: {title: <Desk>, version: '1'}
paths:
  /loans:
    get:
      operationId: findLoan
      responses: {'200': {description: ok, content: {application/json: {schema: {$ref: '#/components/schemas/Loan'}}}}}
components:
  schemas:
    Loan: {type: object, properties: {days: {type: integer}}}
`

func TestRenames(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "onceberg.yaml")
	if err := os.WriteFile(file, []byte("renames: {Loan: Rental}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, flag := range []string{"--renames=Loan=Rental", "--config=" + file} {
		out := t.TempDir()
		r := gen(desk, "--spec", "-", "--out", out, flag)
		if models, _ := os.ReadFile(filepath.Join(out, "models.gen.go")); !strings.Contains(string(models), "type Rental struct") {
			t.Errorf("gen %s = %+v, want type Rental in:\n%s", flag, r, models)
		}
	}
	if r := gen(desk, "report", "--spec", "-", "--renames", "Loan=1st"); r.code != exitError || !strings.Contains(r.stderr, "not an exported Go name") {
		t.Errorf("gen report with an invalid rename = %+v, want an error about the Go name", r)
	}
	if r := gen("", "--help"); strings.Contains(r.stdout, "renames") || strings.Contains(r.stdout, "\n  spec ") {
		t.Errorf("the help lists deprecated names:\n%s", r.stdout)
	}
}

func TestSpecImportKeepsRepositoryAndPath(t *testing.T) {
	t.Parallel()
	out := filepath.Join(t.TempDir(), "spec", "desk.yaml")
	gen(desk, "spec", "import", "--from", "-", "--out", out, "--repository", "example.com/desk", "--path", "api.yaml", "--revision", "1")
	r := gen(desk, "spec", "import", "--from", "-", "--out", out, "--revision", "2")
	if text, _ := os.ReadFile(out); !strings.Contains(string(text), "repository: example.com/desk, revision: 2, path: api.yaml\n") {
		t.Errorf("gen spec import = %+v, want the repository and path to be kept in:\n%s", r, text)
	}
}

func TestReportAsHTML(t *testing.T) {
	t.Parallel()
	if r := gen(desk, "report", "--spec", "-", "--format", "html"); !strings.Contains(r.stdout, "<pre>&lt;Desk&gt; 1") {
		t.Errorf("gen report --format html = %+v, want the escaped report in a <pre> element", r)
	}
}
