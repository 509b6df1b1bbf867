package starter

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// journal records how to undo the changes that a command makes to the project's files.
type journal struct {
	undo []func() error
	// backups lists the directories to delete once the command succeeds.
	backups []string
}

// changeFiles calls change, and rolls back everything in the journal if change fails or ctx is
// canceled.
func changeFiles(ctx context.Context, change func(*journal) error) error {
	j := &journal{}
	err := change(j)
	if ctx.Err() != nil {
		err = context.Cause(ctx) // a killed go command's error doesn't say why
	}
	if err == nil {
		for _, dir := range j.backups {
			os.RemoveAll(dir)
		}
		return nil
	}

	var notRestored error
	for _, undo := range slices.Backward(j.undo) {
		notRestored = errors.Join(notRestored, undo())
	}
	if notRestored != nil {
		return fmt.Errorf("%w\nsome files could not be restored: %w", err, notRestored)
	}
	return fmt.Errorf("no files were changed: %w", err)
}

// track saves the contents of files that are about to change. They need not exist.
func (j *journal) track(files ...string) error {
	for _, file := range files {
		before, err := os.ReadFile(file)
		switch {
		case err == nil:
			j.undo = append(j.undo, func() error { return writeFile(file, before) })
		case errors.Is(err, fs.ErrNotExist):
			j.trackMissingDirs(filepath.Dir(file))
			j.trackMissingFile(file)
		default:
			return err
		}
	}
	return nil
}

func (j *journal) trackMissingFile(file string) {
	if exists(file) { // a dangling symbolic link
		return
	}
	j.undo = append(j.undo, func() error {
		if !exists(file) {
			return nil
		}
		return os.Remove(file)
	})
}

// trackMissingDirs arranges for dir and its parents to be removed on rollback if they don't exist
// yet. Non-empty directories are kept, because something else may have written to them while the
// command ran.
func (j *journal) trackMissingDirs(dir string) {
	if exists(dir) || dir == filepath.Dir(dir) {
		return
	}
	j.trackMissingDirs(filepath.Dir(dir))
	j.undo = append(j.undo, func() error {
		entries, _ := os.ReadDir(dir) // Remove will report an unreadable directory
		if len(entries) > 0 || !exists(dir) {
			return nil
		}
		return os.Remove(dir)
	})
}

// trackGenerated tracks the generated files in dir, which may also contain application files.
func (j *journal) trackGenerated(dir string) error {
	j.trackMissingDirs(dir)
	before := generatedFiles(dir)
	j.undo = append(j.undo, func() (err error) {
		for _, file := range generatedFiles(dir) {
			if !slices.Contains(before, file) {
				err = errors.Join(err, os.Remove(file))
			}
		}
		return err
	})
	return j.track(before...)
}

func generatedFiles(dir string) (files []string) {
	entries, _ := os.ReadDir(dir) // a missing directory has no files
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), ".gen.go") {
			files = append(files, filepath.Join(dir, entry.Name()))
		}
	}
	return files
}

// write tracks and writes files, which is keyed by path.
func (j *journal) write(files map[string][]byte) error {
	for file, text := range files {
		if err := j.track(file); err != nil {
			return err
		}
		if err := writeFile(file, text); err != nil {
			return err
		}
	}
	return nil
}

// replaceDir replaces dir with the directory that fill creates at next. The old directory stays in
// place until the new one is complete. A command may replace each directory only once.
func (j *journal) replaceDir(dir string, fill func(next string) error) error {
	// The go command ignores directories whose names start with a dot.
	backup := filepath.Join(filepath.Dir(dir), "."+filepath.Base(dir)+".gen-backup")
	if err := os.RemoveAll(backup); err != nil { // may be left over from a killed run
		return err
	}
	j.trackMissingDirs(backup)
	j.backups = append(j.backups, backup)

	next := filepath.Join(backup, "next")
	j.undo = append(j.undo, func() error { return os.RemoveAll(next) })
	if err := fill(next); err != nil {
		return err
	}
	if exists(dir) {
		if err := j.rename(dir, filepath.Join(backup, "earlier")); err != nil {
			return err
		}
	}
	return j.rename(next, dir)
}

func (j *journal) rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	j.undo = append(j.undo, func() error { return os.Rename(to, from) })
	return nil
}

// writeFile writes a file, creating its directory if needed. It leaves an up-to-date file
// untouched, since that file may be read-only.
func writeFile(file string, text []byte) error {
	current, err := os.ReadFile(file)
	if err == nil && bytes.Equal(current, text) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}
