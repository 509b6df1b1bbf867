// Package releases names the release whose programs and nodes must work with this checkout, and
// reads the breaks that the changelog accepts.
package releases

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Previous is the commit of that release.
const Previous = "6af713eb"

// marker matches the comment with which a changelog entry accepts a break.
var marker = regexp.MustCompile(`<!-- compat accepts: (\S.*?) -->`)

// Unlisted returns the breaks that the changelog in the directory root doesn't accept. An entry in
// its first section accepts the breaks that match a regular expression if it has this comment:
//
//	<!-- compat accepts: REGEXP -->
func Unlisted(tb testing.TB, root string, breaks []string) []string {
	tb.Helper()
	changelog, err := os.ReadFile(filepath.Join(root, "CHANGELOG.md"))
	if err != nil {
		tb.Fatal(err)
	}
	_, sections, _ := strings.Cut(string(changelog), "\n## ")
	newest, _, _ := strings.Cut(sections, "\n## ")
	for _, match := range marker.FindAllStringSubmatch(newest, -1) {
		accepted, err := regexp.Compile(match[1])
		if err != nil {
			tb.Fatalf("CHANGELOG.md: %v", err)
		}
		breaks = slices.DeleteFunc(slices.Clone(breaks), accepted.MatchString)
	}
	return breaks
}
