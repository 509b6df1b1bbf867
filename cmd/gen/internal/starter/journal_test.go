package starter

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A command can take minutes, during which the user or a second "gen init" may write into a
// directory that it created. The rollback must keep those files.
func TestRollbackKeepsUnrelatedFiles(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"services/other/main.go", "services/lake/notes.txt", "services/lake/catalog/own.go"} {
		root := t.TempDir()
		p, err := Plan(t.Context(), Options{Folder: root + "/services/lake"})
		if err != nil {
			t.Fatal(err)
		}
		foreign := filepath.Join(root, name)
		failure := errors.New("the generator failed")
		err = p.Write(t.Context(), func() error {
			return errors.Join(failure, writeFile(foreign, nil), writeFile(root+"/services/lake/catalog/models.gen.go", nil))
		})
		if !errors.Is(err, failure) {
			t.Fatal(err)
		}
		// Remove fails if the file is missing, or if one of its directories still contains a file that the command wrote.
		for path := foreign; path != root; path = filepath.Dir(path) {
			if err := os.Remove(path); err != nil {
				t.Errorf("%s: removing what the rollback should have kept: %v", name, err)
			}
		}
	}
}

func TestFailedRestoreKeepsBackup(t *testing.T) {
	t.Parallel()
	root := newDir(t, map[string]string{"vendor/patched.go": "ours"})
	err := changeFiles(t.Context(), func(j *journal) error {
		err := j.replaceDir(root+"/vendor", func(next string) error { return writeFile(next+"/new.go", nil) })
		// This file prevents the renaming, as an open file does on Windows.
		return errors.Join(err, writeFile(root+"/.vendor.gen-backup/next/obstacle", nil), errors.New("a later step has failed"))
	})
	if !exists(root + "/.vendor.gen-backup/earlier/patched.go") {
		t.Errorf("the backup of the original directory was deleted; error: %v", err)
	}
}
