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
type module struct{ *modfile.File }

// findModule reads the go.mod of a folder or of its nearest parent, and adds onceberg to the result.
// If there is no go.mod, it returns a new one for the folder. It does not write the file.
func findModule(ctx context.Context, folder string) (*module, error) {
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
	m := &module{parsed}
	return m, m.requireOnceberg(ctx)
}

// requireOnceberg requires onceberg in at least the version of this program, which the generated code
// needs. If the working folder is in a checkout of onceberg, a new requirement points to the checkout.
func (m *module) requireOnceberg(ctx context.Context) error {
	if i := slices.IndexFunc(m.Require, func(r *modfile.Require) bool { return r.Mod.Path == onceberg }); i >= 0 {
		if semver.Compare(m.Require[i].Mod.Version, version.Module()) < 0 {
			return m.AddRequire(onceberg, version.Module())
		}
		return nil
	}
	listed, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{if .Main}}{{.Dir}}{{end}}", onceberg).Output()
	checkout := strings.TrimSpace(string(listed))
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return fmt.Errorf("init needs Go: %w", err)
	case err == nil && checkout != "":
		relative, err := relativePath(m.folder(), checkout)
		if !modfile.IsDirectoryPath(relative) {
			relative = "./" + relative
		}
		return errors.Join(err, m.AddRequire(onceberg, "v0.0.0"), m.AddReplace(onceberg, "", relative, ""))
	case version.Module() == "":
		return errors.New("gen was built from a checkout of onceberg; run it in the checkout, and name the folder of the server with --dir")
	}
	return m.AddRequire(onceberg, version.Module())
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
