//go:build corpus

package conformance

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/upstream"
)

// Each sentence is a quotation from the specification, up to the first ellipsis.
func TestCorpusSentencesAreQuotations(t *testing.T) {
	t.Parallel()
	text := upstream.Spec(t, upstream.Files[0])
	spec := strings.Join(strings.Fields(string(text)), " ")
	for _, c := range Cases() {
		sentence, _, _ := strings.Cut(c.Sentence, " …")
		if strings.HasPrefix(c.Source, "rest-catalog-open-api.yaml") && !strings.Contains(spec, sentence) {
			t.Errorf("%s: the specification does not contain %q", c.ID, sentence)
		}
	}
}
