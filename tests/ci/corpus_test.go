//go:build corpus

package ci_test

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

// TestCorpusMatchesList checks that the corpus tests read the same files locally as in CI.
func TestCorpusMatchesList(t *testing.T) {
	sums := listedChecksums(t)
	for name, want := range sums {
		if got := fmt.Sprintf("%x", sha256.Sum256(upstream.Spec(t, name))); got != want {
			t.Errorf("%s: SHA-256 is %s, but scripts/corpus.txt lists %s", name, got, want)
		}
	}

	corpus := os.DirFS(upstream.Path(t, "."))
	err := fs.WalkDir(corpus, ".", func(name string, _ fs.DirEntry, err error) error {
		isSpec := slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name))
		if isSpec && sums[name] == "" {
			t.Errorf("%s is missing from scripts/corpus.txt", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
