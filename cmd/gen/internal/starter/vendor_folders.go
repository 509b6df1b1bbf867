package starter

import (
	"bytes"
	"context"
	"os"
	"path/filepath"

	"golang.org/x/mod/modfile"
)

// updateVendorFolders updates the folders of "go mod vendor" and "go work vendor". The go command refuses a folder that
// does not match go.mod.
func (m *module) updateVendorFolders(ctx context.Context, j *journal) error {
	if err := m.updateOwnVendorFolder(ctx, j); err != nil {
		return err
	}
	w := m.workspace
	if w == nil {
		return nil
	}
	for _, sibling := range w.siblings() {
		hasChanged := !bytes.Equal(sibling.text(), modfile.Format(sibling.original.Syntax))
		if hasChanged || sibling.usesCopyOf(m) {
			if err := sibling.updateOwnVendorFolder(ctx, j); err != nil {
				return err
			}
		}
	}

	folder := filepath.Join(w.folder(), "vendor")
	if vendorCommand(folder) != "work" {
		return nil
	}
	return j.replaceFolder(folder, func(next string) error {
		_, err := w.runGo(ctx, w.folder(), "work", "vendor", "-o", next)
		return err
	})
}

func (m *module) updateOwnVendorFolder(ctx context.Context, j *journal) error {
	folder := filepath.Join(m.folder(), "vendor")
	if vendorCommand(folder) != "mod" {
		return nil
	}
	args := []string{"mod", "vendor"}
	if m.needsWorkspace {
		if !m.loadsAlone(ctx) {
			return nil // no build uses the folder, because the workspace ignores it
		}
		args = append(args, "-e") // only tests or files with a build tag import the siblings
	}
	return j.replaceFolder(folder, func(next string) error {
		_, err := m.runGoAlone(ctx, append(args, "-o", next)...)
		return err
	})
}

// vendorCommand returns "mod" or "work" for the go command that has written a vendor folder, or else "".
func vendorCommand(folder string) string {
	text, err := os.ReadFile(filepath.Join(folder, "modules.txt"))
	switch {
	case err != nil:
		return ""
	case bytes.HasPrefix(text, []byte("## workspace")):
		return "work"
	}
	return "mod"
}
