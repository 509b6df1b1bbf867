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

// workspace is the go.work file that applies to a project's directory.
type workspace struct {
	*modfile.WorkFile
	// modules lists the workspace's modules. The project's comes first, even if go.work doesn't
	// list it yet.
	modules []*module
	// listsProject is true if go.work already had a use directive for the project.
	listsProject bool
	// newLines lists the lines of go.work that the command added or changed.
	newLines []string
}

// findWorkspace reads a module's workspace. It returns nil if there is none or GOWORK is off.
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

// siblings returns all modules except the project's. w may be nil.
func (w *workspace) siblings() []*module {
	if w == nil {
		return nil
	}
	return w.modules[1:]
}

// hasSibling reports whether a sibling has the given module path. w may be nil.
func (w *workspace) hasSibling(path string) bool {
	return slices.ContainsFunc(w.siblings(), func(m *module) bool { return m.path() == path })
}

// runGo runs the go command in dir with this workspace enabled.
func (w *workspace) runGo(ctx context.Context, dir string, args ...string) (string, error) {
	return runGo(ctx, dir, []string{"GOWORK=" + w.Syntax.Name}, args...)
}

// list runs "go list" in one of the workspace's modules. It ignores the vendor directory, which is
// stale until the command finishes.
func (w *workspace) list(ctx context.Context, m *module, args ...string) (string, error) {
	return w.runGo(ctx, m.dir(), append([]string{"list", "-mod=readonly"}, args...)...)
}

// save writes go.work and records newLine for the summary.
func (w *workspace) save(newLine string) error {
	w.newLines = append(w.newLines, newLine)
	w.Cleanup()
	return writeFile(w.Syntax.Name, modfile.Format(w.Syntax))
}

// addProject adds the project's use directive, without which the go command won't build in its
// directory.
func (w *workspace) addProject() error {
	if w.listsProject {
		return nil
	}
	dir := modfilePath(w.dir(), w.project().dir())
	w.AddNewUse(dir, "")
	return w.save("use " + dir)
}

// addReplace adds a replace directive to go.work and saves it.
func (w *workspace) addReplace(r replaceDirective) error {
	r = r.relativeTo(w.dir())
	if err := w.AddReplace(r.old.Path, r.old.Version, r.target.Path, r.target.Version); err != nil {
		return err
	}
	return w.save(r.String())
}

// update keeps go.work valid after the modules' requirements have changed.
func (w *workspace) update(ctx context.Context) error {
	if err := w.raiseGoVersion(ctx); err != nil {
		return err
	}
	// A module may require an unpublished version of a sibling, such as v0.0.0. The go command
	// tries to fetch that version as soon as the workspace imports an external package, so it needs
	// a replace directive.
	candidates := w.requiredSiblings()
	for {
		_, failure := w.list(ctx, w.project(), "-deps", onceberg+"/runtime")
		if failure == nil {
			return nil
		}
		i := slices.IndexFunc(candidates, func(r replaceDirective) bool { return strings.Contains(failure.Error(), r.old.String()+":") })
		if i < 0 {
			return fmt.Errorf("cannot load the workspace %s; to ignore it, set GOWORK=off: %w", w.Syntax.Name, failure)
		}
		if err := w.addReplace(candidates[i]); err != nil {
			return err
		}
		candidates = slices.Delete(candidates, i, i+1)
	}
}

// requiredSiblings returns a replace directive for each version at which one workspace module
// requires another.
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

// raiseGoVersion raises the go directive in go.work to at least that of every module.
func (w *workspace) raiseGoVersion(ctx context.Context) error {
	isNewer := func(m *module) bool { return goversion.Compare(goVersion(m.Go), goVersion(w.Go)) > 0 }
	if !slices.ContainsFunc(w.modules, isNewer) {
		return nil
	}
	// "go work use" also removes an older toolchain directive.
	if _, err := w.runGo(ctx, w.dir(), "work", "use"); err != nil {
		return err
	}
	if err := w.read(w.Syntax.Name); err != nil {
		return err
	}
	w.newLines = append(w.newLines, "go "+strings.TrimPrefix(goVersion(w.Go), "go"))
	return nil
}

// goVersion converts a go directive to the format of package go/version. A missing directive sorts
// before all others.
func goVersion(line *modfile.Go) string {
	if line == nil {
		return ""
	}
	return "go" + line.Version
}
