package starter

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	gomodule "golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"github.com/onceberg/onceberg/internal/version"
)

// module is the go.mod of a project.
type module struct {
	*modfile.File
	// original is the file before the command has changed it. It is nil for a new module.
	original *modfile.File
}

// findModule reads the go.mod of a folder or of its nearest parent.
// If there is no go.mod, it returns a new one for the folder. It does not write the file.
func findModule(folder string) (*module, error) {
	file := filepath.Join(folder, "go.mod")
	for parent := folder; !exists(file) && parent != filepath.Dir(parent); {
		parent = filepath.Dir(parent)
		if found := filepath.Join(parent, "go.mod"); exists(found) {
			file = found
		}
	}
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		text, err = []byte("module example.com/catalog-server\n\ngo 1.26.0\n"), nil
	}
	if err != nil {
		return nil, err
	}
	parsed, err := modfile.Parse(file, text, nil)
	switch {
	case err != nil:
		return nil, err
	case parsed.Module == nil:
		return nil, fmt.Errorf("%s has no module line", file)
	case parsed.Module.Mod.Path == onceberg:
		return nil, fmt.Errorf("%s is in a checkout of onceberg; choose a folder outside with --dir", folder)
	}
	m := &module{File: parsed}
	if exists(file) {
		m.original, err = m.reread()
	}
	return m, err
}

// reread returns the go.mod that is on the disk now.
func (m *module) reread() (*modfile.File, error) {
	text, err := os.ReadFile(m.Syntax.Name)
	if err != nil {
		return nil, err
	}
	return modfile.Parse(m.Syntax.Name, text, nil)
}

// requireOnceberg requires onceberg in at least the version of this program, which the generated code
// needs. If that version is not published, a new requirement points to a checkout.
func (m *module) requireOnceberg(ctx context.Context) error {
	if i := slices.IndexFunc(m.Require, func(r *modfile.Require) bool { return r.Mod.Path == onceberg }); i >= 0 {
		if semver.Compare(m.Require[i].Mod.Version, version.Module()) < 0 {
			return m.AddRequire(onceberg, version.Module())
		}
		return nil
	}
	checkout, err := findCheckout(ctx)
	if err != nil {
		return err
	}
	if checkout == "" {
		return m.AddRequire(onceberg, version.Module())
	}
	relative, err := relativePath(m.folder(), checkout)
	if !modfile.IsDirectoryPath(relative) {
		relative = "./" + relative
	}
	return errors.Join(err, m.AddRequire(onceberg, "v0.0.0"), m.AddReplace(onceberg, "", relative, ""))
}

// findCheckout returns the checkout of onceberg that contains the working folder, or else the checkout from
// which this program was built. It returns "" if the go command can download the program's version instead.
func findCheckout(ctx context.Context) (string, error) {
	listed, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{if .Main}}{{.Dir}}{{end}}", onceberg).Output()
	around, source := strings.TrimSpace(string(listed)), version.Checkout()
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return "", fmt.Errorf("gen needs Go: %w", err)
	case err == nil && around != "":
		return around, nil
	case version.Module() != "":
		return "", nil
	case source == "":
		return "", errors.New(`gen was built with -trimpath, so it cannot find its clone of onceberg; run "make install" in the clone`)
	}
	if !isOnceberg(source) {
		return "", fmt.Errorf(`gen was built from a clone of onceberg in %s, which is no longer there; run "make install" in your clone`, source)
	}
	return source, nil
}

func (m *module) folder() string { return filepath.Dir(m.Syntax.Name) }

func (m *module) text() []byte { return modfile.Format(m.Syntax) }

// importPath returns the import path of a folder in the module.
func (m *module) importPath(folder string) (string, error) {
	below, err := relativePath(m.folder(), folder)
	if err != nil || !filepath.IsLocal(below) {
		return "", fmt.Errorf("%s is outside of the module in %s", folder, m.folder())
	}
	importPath := path.Join(m.Module.Mod.Path, below)
	return importPath, gomodule.CheckImportPath(importPath)
}
