package ci_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

var pinnedEntry = regexp.MustCompile(
	`^(\S+) ([0-9a-f]{64}) https://raw\.githubusercontent\.com/[^/]+/[^/]+/[0-9a-f]{40}/\S+$`)

// listedChecksums returns the checksums in the committed list by path. It fails the test if an
// entry isn't pinned to a commit.
func listedChecksums(t *testing.T) map[string]string {
	t.Helper()
	sums := map[string]string{}
	for line := range strings.SplitSeq(read(t, root, "scripts/corpus.txt"), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		match := pinnedEntry.FindStringSubmatch(line)
		if match == nil {
			t.Fatalf("scripts/corpus.txt: want PATH SHA256 URL with a full commit hash, got %q", line)
		}
		sums[match[1]] = match[2]
	}
	return sums
}

func TestListIsPinned(t *testing.T) {
	sums := listedChecksums(t)
	for _, name := range upstream.Files {
		if sums[name] == "" {
			t.Errorf("%s is missing from scripts/corpus.txt", name)
		}
	}
}
