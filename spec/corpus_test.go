//go:build corpus

package spec_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/internal/testkit/upstream"
	"github.com/onceberg/onceberg/spec"
)

func TestCorpusDocumentIsImportedFromUpstream(t *testing.T) {
	t.Parallel()
	if n := len(decode[openAPI](t, spec.Document()).operations(t)); n != 35 {
		t.Errorf("the spec has %d operations, want 35", n)
	}
	source := upstream.Spec(t, "iceberg-main-2026-12-30.yaml")
	want, err := generator.CopyWithoutDescriptions("upstream", source, "https://github.com/apache/iceberg/blob/ce1ce419f9/open-api/rest-catalog-open-api.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(spec.Document(), want) {
		t.Error("rest-catalog-open-api.yaml is not the result of gen import for upstream's file")
	}
}

// A summary must not have five consecutive words in common with upstream's spec.
func TestCorpusSummariesDoNotCopyUpstream(t *testing.T) {
	t.Parallel()
	ours := decode[summaries](t, spec.Summaries())
	for _, name := range upstream.Files {
		source := upstream.Spec(t, name)
		theirs := " " + strings.Join(words(string(source)), " ") + " "
		for _, group := range []map[string]string{ours.Operations, ours.Parameters, ours.Schemas} {
			for key, text := range group {
				run := words(text)
				for i := 0; i+5 <= len(run); i++ {
					if phrase := strings.Join(run[i:i+5], " "); strings.Contains(theirs, " "+phrase+" ") {
						t.Errorf("%s: %q is also in upstream's spec (%s)", key, phrase, name)
					}
				}
			}
		}
	}
}

func words(s string) []string {
	return strings.FieldsFunc(strings.ToLower(s), func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') })
}

func TestCorpusOperationsHaveSummaries(t *testing.T) {
	t.Parallel()
	for _, name := range upstream.Files {
		t.Run(name, func(t *testing.T) { checkSummaries(t, upstream.Spec(t, name)) })
	}
}
