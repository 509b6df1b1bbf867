package starter

import (
	"bytes"
	"context"
	"os"
	"path/filepath"

	"golang.org/x/mod/modfile"
)

// updateVendorDirs refreshes the directories written by "go mod vendor" and "go work vendor",
// because the go command rejects one that is inconsistent with go.mod.
func (m *module) updateVendorDirs(ctx context.Context, j *journal) error {
	if err := m.updateOwnVendorDir(ctx, j); err != nil {
		return err
	}
	w := m.workspace
	if w == nil {
		return nil
	}
	for _, sibling := range w.siblings() {
		hasChanged := !bytes.Equal(sibling.text(), modfile.Format(sibling.original.Syntax))
		if hasChanged || sibling.usesCopyOf(m) {
			if err := sibling.updateOwnVendorDir(ctx, j); err != nil {
				return err
			}
		}
	}

	dir := filepath.Join(w.dir(), "vendor")
	if vendorCommand(dir) != "work" {
		return nil
	}
	return j.replaceDir(dir, func(next string) error {
		_, err := w.runGo(ctx, w.dir(), "work", "vendor", "-o", next)
		return err
	})
}

func (m *module) updateOwnVendorDir(ctx context.Context, j *journal) error {
	dir := filepath.Join(m.dir(), "vendor")
	if vendorCommand(dir) != "mod" {
		return nil
	}
	args := []string{"mod", "vendor"}
	if m.needsWorkspace {
		if !m.loadsStandalone(ctx) {
			return nil // no build uses the directory, because the workspace ignores it
		}
		args = append(args, "-e") // only tests or files with a build tag import the siblings
	}
	return j.replaceDir(dir, func(next string) error {
		_, err := m.runGoStandalone(ctx, append(args, "-o", next)...)
		return err
	})
}

// vendorCommand returns "mod" or "work", depending on which go command wrote a vendor directory, or
// "" if neither did.
func vendorCommand(dir string) string {
	text, err := os.ReadFile(filepath.Join(dir, "modules.txt"))
	switch {
	case err != nil:
		return ""
	case bytes.HasPrefix(text, []byte("## workspace")):
		return "work"
	}
	return "mod"
}
