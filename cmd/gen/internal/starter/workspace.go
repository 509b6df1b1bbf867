package starter

import (
	"context"
	"fmt"
	goversion "go/version"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
)

// workspace is the go.work that the go command uses in the folder of a project.
type workspace struct {
	*modfile.WorkFile
	// modules has all modules of the workspace. The first is that of the project, even if go.work does not list it yet.
	modules []*module
	// listsProject is true if go.work had a use line for the project before the command.
	listsProject bool
	// newLines are the lines that the command has added to go.work, or has changed there.
	newLines []string
}

// findWorkspace reads the workspace of a module. It returns nil if there is none, or if GOWORK is off.
func findWorkspace(ctx context.Context, project *module) (*workspace, error) {
	existingDir := filepath.Dir(firstMissing(project.Syntax.Name))
	file, err := runGo(ctx, existingDir, nil, "env", "GOWORK")
	file = strings.TrimSpace(file)
	if err != nil || !filepath.IsAbs(file) {
		return nil, err
	}
	w := &workspace{modules: []*module{project}}
	if err := w.read(file); err != nil {
		return nil, err
	}

	for _, use := range w.Use {
		dir := absolutePath(w.dir(), use.Path)
		if isSamePath(dir, project.dir()) {
			w.listsProject = true
			continue
		}
		sibling, err := readModule(filepath.Join(dir, "go.mod"))
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, use.Syntax.Start.Line, err)
		}
		sibling.workspace = w
		w.modules = append(w.modules, sibling)
	}
	return w, nil
}

func (w *workspace) read(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	w.WorkFile, err = modfile.ParseWork(file, text, nil)
	return err
}

func (w *workspace) dir() string { return filepath.Dir(w.Syntax.Name) }

func (w *workspace) project() *module { return w.modules[0] }

// siblings returns the modules other than that of the project. w may be nil.
func (w *workspace) siblings() []*module {
	if w == nil {
		return nil
	}
	return w.modules[1:]
}

// hasSibling reports whether one of the siblings has a module path. w may be nil.
func (w *workspace) hasSibling(path string) bool {
	return slices.ContainsFunc(w.siblings(), func(m *module) bool { return m.path() == path })
}

// runGo runs the go command in a folder of the workspace, and returns the output.
func (w *workspace) runGo(ctx context.Context, dir string, args ...string) (string, error) {
	return runGo(ctx, dir, []string{"GOWORK=" + w.Syntax.Name}, args...)
}

// list runs "go list" in a module of the workspace. It ignores the folder vendor, which is out of date until the command ends.
func (w *workspace) list(ctx context.Context, m *module, args ...string) (string, error) {
	return w.runGo(ctx, m.dir(), append([]string{"list", "-mod=readonly"}, args...)...)
}

// save writes go.work after the change of a line.
func (w *workspace) save(newLine string) error {
	w.newLines = append(w.newLines, newLine)
	w.Cleanup()
	return writeFile(w.Syntax.Name, modfile.Format(w.Syntax))
}

// addProject adds the use line of the project. Without that line, the go command refuses to build in the project's folder.
func (w *workspace) addProject() error {
	if w.listsProject {
		return nil
	}
	dir := modfilePath(w.dir(), w.project().dir())
	w.AddNewUse(dir, "")
	return w.save("use " + dir)
}

// addReplace writes a replace line into go.work.
func (w *workspace) addReplace(r replaceDirective) error {
	r = r.relativeTo(w.dir())
	if err := w.AddReplace(r.old.Path, r.old.Version, r.target.Path, r.target.Version); err != nil {
		return err
	}
	return w.save(r.String())
}

// update changes go.work so that the go command accepts it after a change of the modules' requirements.
func (w *workspace) update(ctx context.Context) error {
	if err := w.raiseGoVersion(ctx); err != nil {
		return err
	}
	// A module may require a version of its sibling that was never published, such as v0.0.0. The go command looks
	// for that version as soon as the workspace imports a package from outside, and then needs a replace line.
	candidates := w.requiredSiblings()
	for {
		_, failure := w.list(ctx, w.project(), "-deps", onceberg+"/runtime")
		if failure == nil {
			return nil
		}
		i := slices.IndexFunc(candidates, func(r replaceDirective) bool { return strings.Contains(failure.Error(), r.old.String()+":") })
		if i < 0 {
			return fmt.Errorf("the workspace %s does not load; to leave it out, set GOWORK=off: %w", w.Syntax.Name, failure)
		}
		if err := w.addReplace(candidates[i]); err != nil {
			return err
		}
		candidates = slices.Delete(candidates, i, i+1)
	}
}

// requiredSiblings returns a replace line for each version in which one module of the workspace requires another.
func (w *workspace) requiredSiblings() (lines []replaceDirective) {
	for _, m := range w.modules {
		for _, other := range w.modules {
			if required := m.requiredVersion(other.path()); required != "" {
				lines = append(lines, replaceWithDir(other.path(), required, other.dir()))
			}
		}
	}
	return lines
}

// raiseGoVersion makes the go line of go.work at least as new as those of the modules.
func (w *workspace) raiseGoVersion(ctx context.Context) error {
	isNewer := func(m *module) bool { return goversion.Compare(goVersion(m.Go), goVersion(w.Go)) > 0 }
	if !slices.ContainsFunc(w.modules, isNewer) {
		return nil
	}
	if _, err := w.runGo(ctx, w.dir(), "work", "use"); err != nil { // it also removes an older toolchain line
		return err
	}
	if err := w.read(w.Syntax.Name); err != nil {
		return err
	}
	w.newLines = append(w.newLines, "go "+strings.TrimPrefix(goVersion(w.Go), "go"))
	return nil
}

// goVersion returns the version of a go line in the form of package go/version. A missing line is older than all others.
func goVersion(line *modfile.Go) string {
	if line == nil {
		return ""
	}
	return "go" + line.Version
}
