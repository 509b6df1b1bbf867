package starter

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/mod/modfile"
	gomodule "golang.org/x/mod/module"

	"github.com/onceberg/onceberg/internal/version"
)

// module is the go.mod of a project.
type module struct {
	*modfile.File
	// original is the file before the command has changed it. It is nil for a new module.
	original *modfile.File

	// workspace is nil if the go command uses no go.work in the module's folder.
	workspace *workspace
	// needsWorkspace is true if "go mod tidy" cannot find all that the module imports or requires.
	needsWorkspace bool
	// loadedStandalone is true if the module's packages, without their tests, did not need the workspace before the command.
	loadedStandalone bool
	// sharedOnceberg names the folder or version of the workspace's onceberg, if that is not the source of this program.
	sharedOnceberg string
}

// newModulePath is the path of a module that "gen init" creates.
const newModulePath = "example.com/catalog-server"

// findModule reads the go.mod of a folder or of its nearest parent, and its workspace.
// If there is no go.mod, it returns a new one for the folder. It does not write the file.
func findModule(ctx context.Context, dir string) (*module, error) {
	file := filepath.Join(dir, "go.mod")
	for parent := dir; !exists(file) && parent != filepath.Dir(parent); {
		parent = filepath.Dir(parent)
		if found := filepath.Join(parent, "go.mod"); exists(found) {
			file = found
		}
	}
	m, err := readModule(file)
	if errors.Is(err, fs.ErrNotExist) {
		m = &module{}
		m.File, err = modfile.Parse(file, []byte("module "+newModulePath+"\n\ngo 1.26.0\n"), nil)
	}
	if err != nil {
		return nil, err
	}
	if m.path() == onceberg {
		return nil, fmt.Errorf("%s is in a checkout of onceberg; choose a folder outside with --dir", dir)
	}

	if m.workspace, err = findWorkspace(ctx, m); err != nil {
		return nil, err
	}
	for n := 2; m.workspace.hasSibling(m.path()); n++ {
		if m.original != nil {
			return nil, fmt.Errorf("%s has another module %s; rename one of the two, or set GOWORK=off", m.workspace.Syntax.Name, m.path())
		}
		if err := m.AddModuleStmt(fmt.Sprintf("%s-%d", newModulePath, n)); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// readModule reads a go.mod.
func readModule(file string) (*module, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	m := &module{}
	if m.File, err = modfile.Parse(file, text, nil); err != nil {
		return nil, err
	}
	if m.Module == nil {
		return nil, fmt.Errorf("%s has no module line", file)
	}
	m.original, err = modfile.Parse(file, text, nil)
	return m, err
}

// reload reads go.mod again, after the go command has changed it.
func (m *module) reload() error {
	now, err := readModule(m.Syntax.Name)
	if err == nil {
		m.File = now.File
	}
	return err
}

// beginChange tracks all files that the go command may change for the module, and inspects the module.
func (m *module) beginChange(ctx context.Context, j *journal) error {
	files := []string{m.Syntax.Name, m.sumFile()}
	if w := m.workspace; w != nil {
		files = append(files, w.Syntax.Name, w.Syntax.Name+".sum")
	}
	for _, sibling := range m.workspace.siblings() {
		files = append(files, sibling.Syntax.Name, sibling.sumFile())
	}
	if err := j.track(files...); err != nil {
		return err
	}
	m.inspect(ctx)
	return nil
}

// save writes go.mod.
func (m *module) save() error {
	m.Cleanup()
	return writeFile(m.Syntax.Name, m.text())
}

// saveWithWorkspace writes go.mod. If there is a workspace, it then contains the module, and takes onceberg from source.
func (m *module) saveWithWorkspace(source gomodule.Version) error {
	if err := m.save(); err != nil {
		return err
	}
	if m.workspace == nil {
		return nil
	}
	if err := m.workspace.addProject(); err != nil {
		return err
	}
	return m.workspace.useOnceberg(source)
}

// requiredVersion returns the version in which go.mod requires a module, or "".
func (m *module) requiredVersion(path string) string {
	for _, r := range m.Require {
		if r.Mod.Path == path {
			return r.Mod.Version
		}
	}
	return ""
}

// requireOnceberg requires onceberg in at least the version of this program, which the generated code needs.
// A new requirement gets the onceberg that the workspace already has. Otherwise it points to a checkout, if
// the version of this program is not published.
func (m *module) requireOnceberg(ctx context.Context) error {
	checkout, checkoutErr := findCheckout(ctx)
	source := m.workspace.oncebergSource()
	newest := newerVersion(version.Module(), m.workspace.oncebergVersion())
	if source.Path != "" && source.Path != checkout {
		m.sharedOnceberg = source.String()
	} else if source.Path == "" && newest != version.Module() {
		m.sharedOnceberg = onceberg + "@" + newest
	}

	if required := m.requiredVersion(onceberg); required != "" {
		return m.AddRequire(onceberg, newerVersion(required, version.Module()))
	}
	if m.sharedOnceberg == "" {
		if checkoutErr != nil {
			return checkoutErr
		}
		source.Path = checkout
	}
	if source.Path == "" {
		return m.AddRequire(onceberg, newest)
	}
	line := replaceDirective{old: gomodule.Version{Path: onceberg}, target: source}
	return errors.Join(m.AddRequire(onceberg, "v0.0.0"), m.addReplace(line))
}

// findCheckout returns the checkout of onceberg that contains the working folder, or else the checkout from
// which this program was built. It returns "" if the go command can download the program's version instead.
func findCheckout(ctx context.Context) (string, error) {
	// Without an argument, the command lists only the main modules, so it downloads nothing and does not write go.work.sum.
	listed, err := runGo(ctx, "", nil, "list", "-m", "-f", `{{if eq .Path "`+onceberg+`"}}{{.Dir}}{{end}}`)
	enclosing := strings.TrimSpace(listed)
	source := version.Checkout()
	switch {
	case err == nil && enclosing != "":
		return enclosing, nil
	case version.Module() != "":
		return "", nil
	case source == "":
		return "", errors.New(`gen was built with -trimpath, so it cannot find its clone of onceberg; run "make install" in the clone`)
	}
	if !isOnceberg(source) {
		return "", fmt.Errorf("gen was built from a clone of onceberg in %s, which is no longer there; "+
			`run "make install" in your clone`, source)
	}
	return source, nil
}

func (m *module) dir() string { return filepath.Dir(m.Syntax.Name) }

func (m *module) sumFile() string { return filepath.Join(m.dir(), "go.sum") }

func (m *module) path() string { return m.Module.Mod.Path }

func (m *module) text() []byte { return modfile.Format(m.Syntax) }

// importPath returns the import path of a folder in the module.
func (m *module) importPath(dir string) (string, error) {
	below, err := relativePath(m.dir(), dir)
	if err != nil || !filepath.IsLocal(below) {
		return "", fmt.Errorf("%s is outside of the module in %s", dir, m.dir())
	}
	importPath := path.Join(m.path(), below)
	return importPath, gomodule.CheckImportPath(importPath)
}
