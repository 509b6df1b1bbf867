package starter

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// A workspace selects a single version of each dependency, so onceberg's requirements also affect
// modules that don't use it. This file keeps those modules building.

// workingModules returns the modules that compile in the workspace. w may be nil.
func (w *workspace) workingModules(ctx context.Context) []*module {
	if w == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(w.modules), func(m *module) bool { return w.build(ctx, m) != nil })
}

func (w *workspace) build(ctx context.Context, m *module) error {
	_, err := w.list(ctx, m, "-export", "./...")
	return err
}

// repairBuild upgrades those of m's dependencies that no longer compile in the workspace.
func (w *workspace) repairBuild(ctx context.Context, m *module) error {
	list := func(args ...string) (string, error) { return w.list(ctx, m, args...) }
	tried := map[string]bool{}
	for {
		failure := w.build(ctx, m)
		if failure == nil {
			return nil
		}
		upgrades := upgradesForFailure(failure, tried, list)
		if len(upgrades) == 0 || w.get(ctx, upgrades) != nil {
			return fmt.Errorf("the module %s does not build in a workspace with onceberg and its libraries: %w", m.path(), failure)
		}
	}
}

// alignBun brings bun and its dialects to the same version across the workspace.
func (w *workspace) alignBun(ctx context.Context) error {
	var paths []string
	for _, m := range w.modules {
		for path := range m.bunVersions() {
			paths = union(paths, path)
		}
	}
	if len(paths) == 0 {
		return nil
	}
	listed, err := w.list(ctx, w.project(), append([]string{"-m", "-f", "{{.Path}} {{.Version}}"}, paths...)...)
	if err != nil {
		return err
	}
	selected := map[string]string{}
	for line := range strings.Lines(listed) {
		if path, version, hasVersion := strings.Cut(strings.TrimSpace(line), " "); hasVersion {
			selected[path] = version
		}
	}
	return w.get(ctx, upgradesToNewest(selected))
}

// get runs "go get" for each path@version query in the modules that require that path. Anywhere
// else, the user's next "go mod tidy" would undo the upgrade.
func (w *workspace) get(ctx context.Context, queries []string) error {
	for _, m := range w.modules {
		own := slices.DeleteFunc(slices.Clone(queries), func(query string) bool {
			path, _, _ := strings.Cut(query, "@")
			return m.requiredVersion(path) == ""
		})
		if len(own) == 0 || m.path() == onceberg {
			continue
		}
		m.inspect(ctx)
		builtStandalone := m.buildsStandalone(ctx)
		if err := m.get(ctx, own); err != nil {
			return err
		}
		if builtStandalone {
			if err := m.repairBuild(ctx); err != nil {
				return err
			}
		}
	}
	return w.raiseGoVersion(ctx)
}
