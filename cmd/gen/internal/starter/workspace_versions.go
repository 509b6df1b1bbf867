package starter

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// A workspace has one version of each library. So the versions that onceberg needs also reach the modules that do not
// use onceberg. This file keeps these modules working.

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

// repairBuild upgrades the dependencies of a module that no longer compile in the workspace.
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

// alignBun gives bun and its dialects one version in the workspace.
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

// get runs "go get" for queries such as path@version, in the modules that require these paths. In any other module,
// the user's next "go mod tidy" would remove the upgrade.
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
