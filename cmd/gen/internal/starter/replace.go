package starter

import (
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	gomodule "golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// All modules in a workspace build with the same onceberg, and the go command rejects conflicting
// replace directives. This file reads those directives and keeps them consistent.

// replaceDirective is a replace directive in go.mod or go.work. A target without a version is a
// directory.
type replaceDirective struct{ old, target gomodule.Version }

func replaceWithDir(path, version, dir string) replaceDirective {
	return replaceDirective{old: gomodule.Version{Path: path, Version: version}, target: gomodule.Version{Path: dir}}
}

// replaceDirectives converts the directives of a file in dir to absolute paths, so that they can be
// compared across files.
func replaceDirectives(dir string, parsed []*modfile.Replace) (lines []replaceDirective) {
	for _, r := range parsed {
		line := replaceDirective{old: r.Old, target: r.New}
		if r.New.Version == "" {
			line.target.Path = absolutePath(dir, r.New.Path)
		}
		lines = append(lines, line)
	}
	return lines
}

// relativeTo returns the directive as it would be written in a file in dir.
func (r replaceDirective) relativeTo(dir string) replaceDirective {
	if r.target.Version == "" {
		r.target.Path = modfilePath(dir, r.target.Path)
	}
	return r
}

// String returns the directive in go.mod syntax.
func (r replaceDirective) String() string {
	words := []string{"replace", r.old.Path, r.old.Version, "=>", r.target.Path, r.target.Version}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

func (m *module) addReplace(r replaceDirective) error {
	r = r.relativeTo(m.dir())
	return m.AddReplace(r.old.Path, r.old.Version, r.target.Path, r.target.Version)
}

// replaceDirectives returns all of the workspace's replace directives. Those in go.work come first,
// because they override the others. w may be nil.
func (w *workspace) replaceDirectives() []replaceDirective {
	if w == nil {
		return nil
	}
	lines := replaceDirectives(w.dir(), w.Replace)
	for _, m := range w.modules {
		lines = append(lines, replaceDirectives(m.dir(), m.Replace)...)
	}
	return lines
}

func onlyOnceberg(lines []replaceDirective) []replaceDirective {
	return slices.DeleteFunc(lines, func(r replaceDirective) bool { return r.old.Path != onceberg })
}

// oncebergSource returns the directory or fork that the workspace resolves onceberg to, or the zero
// value if there is none. w may be nil.
func (w *workspace) oncebergSource() gomodule.Version {
	for _, sibling := range w.siblings() {
		if sibling.path() == onceberg {
			return gomodule.Version{Path: sibling.dir()}
		}
	}
	if lines := onlyOnceberg(w.replaceDirectives()); len(lines) > 0 {
		return lines[0].target
	}
	return gomodule.Version{}
}

// oncebergVersion returns the highest onceberg version that any sibling requires, or "". w may be
// nil.
func (w *workspace) oncebergVersion() (newest string) {
	for _, sibling := range w.siblings() {
		newest = newerVersion(newest, sibling.requiredVersion(onceberg))
	}
	return newest
}

func newerVersion(a, b string) string {
	if semver.Compare(a, b) < 0 {
		return b
	}
	return a
}

// useOnceberg makes the workspace resolve onceberg to source, overriding any conflicting replace
// directives in go.work. The modules keep their own directives, which they need to build outside
// the workspace.
func (w *workspace) useOnceberg(source gomodule.Version) error {
	lines := onlyOnceberg(replaceDirectives(w.dir(), w.Replace))
	if len(lines) > 0 && lines[0].target == source {
		return nil
	}
	wanted := replaceDirective{old: gomodule.Version{Path: onceberg}, target: source}
	if len(slices.Compact(onlyOnceberg(w.replaceDirectives()))) < 2 {
		return nil
	}
	if w.hasSibling(onceberg) { // go.work can replace a workspace module only at a specific version
		wanted.old.Version = w.project().requiredVersion(onceberg)
	}
	return w.addReplace(wanted)
}
