package textfile_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/config/textfile"
)

func TestReplace(t *testing.T) {
	t.Parallel()
	// The longer name leaves no room for a temporary file's suffix, so it is written in place.
	for _, base := range []string{"known", strings.Repeat("k", 255)} {
		dir := t.TempDir()
		for _, text := range []string{"old", "longer", "new"} {
			err := textfile.Replace(filepath.Join(dir, base), []byte(text))
			got, _ := os.ReadFile(filepath.Join(dir, base))
			if files, _ := os.ReadDir(dir); err != nil || string(got) != text || len(files) != 1 {
				t.Errorf("writing %q: got %q in %d files, and the error %v", text, got, len(files), err)
			}
		}
	}
}

// A write can fail halfway, so it must not go to the old file.
func TestReplaceWritesAnotherFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	name, old, link := filepath.Join(dir, "name"), filepath.Join(dir, "old"), filepath.Join(dir, "link")
	if err := os.WriteFile(name, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if os.Link(name, old) != nil || os.Symlink(name, link) != nil {
		t.Skip("this system has no links")
	}
	if err := textfile.Replace(link, []byte("new")); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{name: "new", old: "old"} {
		if got, err := os.ReadFile(file); string(got) != want {
			t.Errorf("%s = %q, %v; want %q", file, got, err, want)
		}
	}
	before, _ := os.Stat(old)
	if after, _ := os.Stat(name); after.Mode() != before.Mode() {
		t.Errorf("the mode changed from %v to %v", before.Mode(), after.Mode())
	}
}
