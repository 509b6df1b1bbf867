package starter

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/mod/semver"
)

const bunModule = "github.com/uptrace/bun"

// runGo runs the go command in the module, without its workspace, and returns the output.
func (m *module) runGo(ctx context.Context, args ...string) (string, error) {
	return runGo(ctx, m.folder(), []string{"GOWORK=off"}, args...)
}

func runGo(ctx context.Context, folder string, env []string, args ...string) (string, error) {
	var problems strings.Builder
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = folder, &problems
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.Output()
	if err != nil {
		return string(out), fmt.Errorf("\"go %s\" failed in %s: %w\n%s", strings.Join(args, " "), folder, err, &problems)
	}
	return string(out), nil
}

// build compiles packages without linking them.
func (m *module) build(ctx context.Context, args ...string) error {
	_, err := m.runGo(ctx, append([]string{"list", "-export"}, args...)...)
	return err
}

// withImports calls run while the module has a temporary package with imports, so that "go mod tidy"
// keeps their modules. The pattern ./... omits the package because of its build tag.
func (m *module) withImports(imports []string, run func() error) error {
	folder, err := os.MkdirTemp(m.folder(), "onceberg-init-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	source := "//go:build oncebergimports\n\npackage imports\n"
	for _, path := range imports {
		source += fmt.Sprintf("import _ %q\n", path)
	}
	if err := os.WriteFile(filepath.Join(folder, "imports.go"), []byte(source), 0o600); err != nil {
		return err
	}
	return run()
}

// tidy runs "go mod tidy". It also gives bun and its dialects one version, because a dialect of
// another version panics when the program starts.
func (m *module) tidy(ctx context.Context) error {
	if _, err := m.runGo(ctx, "mod", "tidy"); err != nil {
		return err
	}
	tidied, err := m.reread()
	if err != nil {
		return err
	}
	newest, versions := "", map[string]string{}
	for _, r := range tidied.Require {
		if r.Mod.Path == bunModule || strings.HasPrefix(r.Mod.Path, bunModule+"/dialect/") {
			if versions[r.Mod.Path] = r.Mod.Version; semver.Compare(r.Mod.Version, newest) > 0 {
				newest = r.Mod.Version
			}
		}
	}
	var upgrades []string
	for path, version := range versions {
		if version != newest && semver.Prerelease(newest) == "" {
			upgrades = append(upgrades, path+"@"+newest)
		}
	}
	if len(upgrades) == 0 {
		return nil
	}
	if err = m.get(ctx, upgrades); err == nil {
		_, err = m.runGo(ctx, "mod", "tidy")
	}
	return err
}

// get runs "go get" for queries such as path@version.
func (m *module) get(ctx context.Context, queries []string) error {
	_, err := m.runGo(ctx, append([]string{"get"}, queries...)...)
	return err
}

// failedPackage finds a package that does not compile, or that imports a package that no longer exists.
var failedPackage = regexp.MustCompile(`(?m)^# (\S+)$|(\S+?)(?:\.test)? imports\n\s+\S+: module `)

// repairBuild upgrades the dependencies that do not compile with the versions that onceberg needs.
// For example, the exporters of OpenTelemetry must be as new as its SDK.
func (m *module) repairBuild(ctx context.Context) error {
	const publishedModule = "{{with .Module}}{{if not (or .Main .Replace)}}{{.Path}}{{end}}{{end}}"
	for tried := map[string]bool{}; ; {
		failure := m.tidy(ctx)
		if failure == nil {
			failure = m.build(ctx, "-mod=mod", "./...")
		}
		if failure == nil {
			return nil
		}
		var upgrades []string
		for _, match := range failedPackage.FindAllStringSubmatch(failure.Error(), -1) {
			path, _ := m.runGo(ctx, "list", "-e", "-mod=mod", "-f", publishedModule, match[1]+match[2])
			if path = strings.TrimSpace(path); path != "" && !tried[path] {
				upgrades, tried[path] = append(upgrades, path+"@upgrade"), true
			}
		}
		if len(upgrades) == 0 || m.get(ctx, upgrades) != nil {
			return fmt.Errorf("the module does not build with the libraries that onceberg needs: %w", failure)
		}
	}
}

// updateVendorAndWorkspace updates a vendor folder, and the Go version in go.work. The module would not build otherwise.
func (m *module) updateVendorAndWorkspace(ctx context.Context) error {
	if exists(filepath.Join(m.folder(), "vendor", "modules.txt")) {
		if _, err := m.runGo(ctx, "mod", "vendor"); err != nil {
			return err
		}
	}
	workspace, err := runGo(ctx, m.folder(), nil, "env", "GOWORK")
	if err == nil && filepath.IsAbs(workspace) {
		_, err = runGo(ctx, m.folder(), nil, "work", "use")
	}
	return err
}
