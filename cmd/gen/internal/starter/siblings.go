package starter

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	gomodule "golang.org/x/mod/module"
)

// "go mod tidy" and "go get" ignore go.work, so they fail in a module that reaches a sibling only
// through the workspace. This file runs them against a temporary go.mod that includes the
// workspace's modules and replace directives.

// inspect determines whether the module needs its workspace. It must be called before go.mod
// changes.
func (m *module) inspect(ctx context.Context) {
	if m.workspace == nil {
		return
	}
	if m.original != nil {
		m.loadedStandalone = m.loadsStandalone(ctx)
		m.needsWorkspace = !m.loadedStandalone
	}

	// "go mod tidy" also reads tests, tools and the files of all build tags.
	code, _ := scanCode(m.dir()) // the go command reports an invalid file if it matters
	for _, tool := range m.Tool {
		code.imports[tool.Path] = true
	}
	for _, r := range m.workspace.equivalentReplaces() {
		isUsed := code.importsBelow(r.old.Path) || m.requiredVersion(r.old.Path) != ""
		if isUsed && !m.resolvesStandalone(r.old.Path) {
			m.needsWorkspace = true
		}
	}
}

// loadsStandalone reports whether all of the module's imports resolve without the workspace.
func (m *module) loadsStandalone(ctx context.Context) bool {
	_, err := m.runGoStandalone(ctx, "list", "-mod=readonly", "-deps", "./...")
	return err == nil
}

// resolvesStandalone reports whether the module's own go.mod and go.sum are enough to locate the
// module at path.
func (m *module) resolvesStandalone(path string) bool {
	isReplaced := slices.ContainsFunc(m.Replace, func(r *modfile.Replace) bool { return r.Old.Path == path })
	if isReplaced || path == m.path() {
		return true
	}
	sums, _ := os.ReadFile(m.sumFile()) // a missing file has no checksums
	return strings.Contains(string(sums), path+" "+m.requiredVersion(path)+"/go.mod ")
}

// equivalentReplaces returns replace directives that have the same effect as the workspace. Earlier
// ones take precedence.
func (w *workspace) equivalentReplaces() (lines []replaceDirective) {
	for _, m := range w.modules {
		lines = append(lines, replaceWithDir(m.path(), "", m.dir()))
	}
	return append(lines, w.replaceDirectives()...)
}

// runGoWithSiblings runs the go command against a temporary go.mod, then copies the new
// requirements and checksums back.
func (m *module) runGoWithSiblings(ctx context.Context, args ...string) (string, error) {
	dir, err := os.MkdirTemp("", "onceberg-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "go.mod")
	if err := m.writeWithSiblings(file); err != nil {
		return "", err
	}

	commandWords := 1
	if args[0] == "mod" {
		commandWords = 2
	}
	out, err := m.runGoStandalone(ctx, slices.Concat(args[:commandWords], []string{"-modfile=" + file}, args[commandWords:])...)
	if err != nil {
		return out, err
	}
	result, err := readModule(file)
	if err != nil {
		return out, err
	}
	return out, errors.Join(m.addRequirements(result), addChecksums(m.sumFile(), result.sumFile()))
}

// writeWithSiblings writes the temporary go.mod and its go.sum.
func (m *module) writeWithSiblings(file string) error {
	temporary, err := readModule(m.Syntax.Name)
	if err != nil {
		return err
	}
	for _, r := range slices.Backward(m.workspace.equivalentReplaces()) {
		if err := temporary.addReplace(r); err != nil {
			return err
		}
	}
	// The module may import a library that only a sibling requires. It must get the sibling's
	// version rather than the latest.
	for _, other := range m.workspace.modules {
		if other != m && m.requiredVersion(other.path()) == "" {
			_, major, _ := gomodule.SplitPathVersion(other.path())
			temporary.AddNewRequire(other.path(), gomodule.ZeroPseudoVersion(gomodule.PathMajorPrefix(major)), false)
		}
	}
	temporary.Syntax.Name = file
	return errors.Join(temporary.save(), addChecksums(temporary.sumFile(), m.sumFile()))
}

// addRequirements copies the temporary go.mod's requirements to the real one, except for workspace
// modules. It never removes any, because a sibling's published version may have different
// dependencies from its working copy.
func (m *module) addRequirements(temporary *module) error {
	required := map[string]*modfile.Require{}
	for _, r := range m.Require {
		required[r.Mod.Path] = r
	}
	for _, r := range temporary.Require {
		isInWorkspace := slices.ContainsFunc(m.workspace.modules, func(other *module) bool { return other.path() == r.Mod.Path })
		if !isInWorkspace {
			required[r.Mod.Path] = r
		}
	}
	var lines []*modfile.Require
	for _, r := range required {
		lines = append(lines, &modfile.Require{Mod: r.Mod, Indirect: r.Indirect})
	}
	m.SetRequireSeparateIndirect(lines)

	if temporary.Toolchain == nil {
		m.DropToolchainStmt()
	}
	if temporary.Go != nil {
		if err := m.AddGoStmt(temporary.Go.Version); err != nil {
			return err
		}
	}
	return m.save()
}

// addChecksums merges the go.sum file source into target, sorted as the go command would.
func addChecksums(target, source string) error {
	hashes := map[gomodule.Version][]string{}
	for _, file := range []string{target, source} {
		text, err := os.ReadFile(file)
		if err != nil && exists(file) {
			return err
		}
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			if len(fields) == 0 {
				continue
			}
			if len(fields) != 3 {
				return fmt.Errorf("%s: invalid line %q", file, strings.TrimSpace(line))
			}
			version := gomodule.Version{Path: fields[0], Version: fields[1]}
			hashes[version] = union(hashes[version], fields[2])
		}
	}

	versions := slices.Collect(maps.Keys(hashes))
	gomodule.Sort(versions)
	var text []byte
	for _, version := range versions {
		for _, hash := range hashes[version] {
			text = fmt.Appendln(text, version.Path, version.Version, hash)
		}
	}
	return writeFile(target, text)
}
