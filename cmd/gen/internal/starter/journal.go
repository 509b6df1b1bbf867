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
	// backups are the folders that are no longer needed when the command has succeeded.
	backups []string
}

// changeFiles calls change. If it fails, or if ctx ends first, changeFiles restores all files in the journal.
func changeFiles(ctx context.Context, change func(*journal) error) error {
	j := &journal{}
	err := change(j)
	if ctx.Err() != nil {
		err = context.Cause(ctx) // the error of a killed go command does not name the reason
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
	return fmt.Errorf("no file has changed: %w", err)
}

// track records the text of files that are about to change. A file may be missing.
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
	if exists(file) { // a symbolic link without a target
		return
	}
	j.undo = append(j.undo, func() error {
		if !exists(file) {
			return nil
		}
		return os.Remove(file)
	})
}

// trackMissingDirs records which of a folder and its parents do not exist yet. The undo keeps a folder that is not empty,
// because somebody else may write into it while the command runs.
func (j *journal) trackMissingDirs(dir string) {
	if exists(dir) || dir == filepath.Dir(dir) {
		return
	}
	j.trackMissingDirs(filepath.Dir(dir))
	j.undo = append(j.undo, func() error {
		entries, _ := os.ReadDir(dir) // Remove reports a folder that cannot be read
		if len(entries) > 0 || !exists(dir) {
			return nil
		}
		return os.Remove(dir)
	})
}

// trackGenerated records the generator's files in a folder, which may also have files of the application.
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
	entries, _ := os.ReadDir(dir) // a missing folder has no files
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), ".gen.go") {
			files = append(files, filepath.Join(dir, entry.Name()))
		}
	}
	return files
}

// write tracks and writes files by their paths.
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

// replaceDir replaces a folder by the one that fill creates at the path next. The earlier folder stays in its place
// until the new one is complete. A command may replace each folder once.
func (j *journal) replaceDir(dir string, fill func(next string) error) error {
	// The go command ignores a folder whose name begins with a dot.
	backup := filepath.Join(filepath.Dir(dir), "."+filepath.Base(dir)+".gen-backup")
	if err := os.RemoveAll(backup); err != nil { // a killed run may have left it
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

// writeFile writes a file and creates its folder. It does not touch a file that already has the text, which may be read-only.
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
