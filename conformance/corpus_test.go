//go:build corpus

package conformance_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

// Each link into the REST spec leads to the line that defines the cited part.
func TestCorpusLinks(t *testing.T) {
	t.Parallel()
	spec := string(upstream.Spec(t, upstream.Files[0]))
	var lines []string
	for _, c := range allCases() {
		parts := strings.Split(c.Source, ", ")
		if parts[0] != "rest-catalog-open-api.yaml" {
			continue
		}
		kind, name, _ := strings.Cut(parts[1], " ")
		definition := `(?m)^    ` + name + `:$`
		switch kind {
		case "operation":
			definition = `(?m)operationId: ` + name + `$`
		case "parameter":
			definition = strings.ToLower(definition)
		}
		place := regexp.MustCompile(definition).FindStringIndex(spec)
		if place == nil {
			t.Fatalf("the spec has no %s", parts[1])
		}
		lines = append(lines, fmt.Sprintf("%s=%d\n", parts[1], 1+strings.Count(spec[:place[0]], "\n")))
	}
	slices.Sort(lines)
	compareGolden(t, "../internal/runner/spec_lines.txt", []byte(strings.Join(slices.Compact(lines), "")))
}
