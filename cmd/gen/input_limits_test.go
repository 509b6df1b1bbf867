package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
)

const (
	sizeLimit = 64 << 20
	tooLarge  = ": the input exceeds the limit of 64 MiB"
)

func writeInput(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestHeavyInputOverTheSizeLimit(t *testing.T) {
	t.Parallel()
	huge := writeInput(t, "huge.yaml", "")
	if err := os.Truncate(huge, sizeLimit+1); err != nil {
		t.Fatal(err)
	}
	referrer := writeInput(t, "api.yaml", "openapi: 3.1.0\npaths: {/a: {$ref: '"+huge+"'}}")
	for _, args := range [][]string{
		{"--spec", huge, "--out", t.TempDir()},
		{"check", "--spec", huge},
		{"diff", payments, huge},
		{"import", "--from", huge, "--source", "x", "--out", "-"},
		{"report", "--spec", referrer},
		{"report", "--config", huge},
		{"report", "--spec", payments, "--overlays", huge},
		{"report", "--spec", payments, "--doc-comments", "summaries", "--summaries", huge},
	} {
		if r := gen("", args...); r.code != exitError || !strings.Contains(r.stderr, huge+tooLarge) {
			t.Errorf("gen %v = %+v, want a size limit error", args, r)
		}
	}
	if _, _, err := document.Load("api", make([]byte, sizeLimit+1)); err == nil || err.Error() != "api"+tooLarge {
		t.Errorf("Load error = %v, want %q", err, "api"+tooLarge)
	}
}

func TestHeavyStandardInputStopsAtTheSizeLimit(t *testing.T) {
	t.Parallel()
	data := make([]byte, sizeLimit+100)
	if _, err := generator.ReadSpec("-", bytes.NewReader(data[:sizeLimit])); err != nil {
		t.Errorf("ReadSpec at the size limit: error = %v, want nil", err)
	}
	stdin := bytes.NewReader(data)
	_, err := generator.ReadSpec("-", stdin)
	if err == nil || err.Error() != "standard input"+tooLarge || stdin.Len() == 0 {
		t.Errorf("ReadSpec over the size limit: error = %v with %d bytes unread, want a size error before the end of the input", err, stdin.Len())
	}
}

func TestHeavyDataFileUnderTheSizeLimit(t *testing.T) {
	t.Parallel()
	dense := writeInput(t, "dense.yaml", "openapi: 3.1.0\nx-data: ["+strings.Repeat("1,", 3_000_000)+"]")
	rows := writeInput(t, "rows.yaml", strings.Repeat("- a row in a data file\n", 250_000))
	for want, args := range map[string][]string{
		"dense.yaml: the input exceeds the limit of 3000000": {"--spec", dense},
		"rows.yaml: the input exceeds the limit of 200000":   {"--config", rows},
		"rows.yaml:1:1: not an OpenAPI spec":                 {"--spec", rows},
		"rows.yaml:1:1: an overlay must be":                  {"--spec", payments, "--overlays", rows},
	} {
		if r := gen("", append(args, "report")...); r.code != exitError || !strings.Contains(r.stderr, want) {
			t.Errorf("got %+v, want %q", r, want)
		}
	}
}
