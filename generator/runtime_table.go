package generator

import (
	"os"
	"path/filepath"

	"github.com/onceberg/onceberg/generator/emit"
)

// Package runtime includes Iceberg's operations for servers that have no generated package.
// Importing them from package generated would be an import cycle, so the generator writes the table
// to both.

// runtimeDir returns the directory of package runtime if the output is onceberg's own generated
// package, and "" otherwise.
func (c Config) runtimeDir() string {
	out, err := filepath.Abs(c.Out)
	if err != nil || filepath.Base(out) != "generated" {
		return ""
	}
	dir := filepath.Join(filepath.Dir(out), "runtime")
	if _, err := os.Stat(filepath.Join(dir, emit.RuntimeTableFile)); err != nil {
		return ""
	}
	return dir
}

// Write writes the files from Render to Config.Out, unless they would give a name in the existing
// ones another meaning. For onceberg's own generated package, it also writes package runtime's
// operations table, and adds a warning to a if the files lack names that cmd/server needs.
func (a *Analysis) Write(files []emit.File) error {
	// The clients of operations under also don't get the header's name from the spec.
	keepsHeader := a.config.Header == "" && len(a.config.Also) > 0
	if err := emit.CheckRebinding(a.config.Out, files, keepsHeader); err != nil {
		return a.config.Source.NameInError(err)
	}
	dir := a.config.runtimeDir()
	if dir == "" {
		return emit.Write(a.config.Out, files)
	}
	table, err := emit.RenderRuntimeTable(a.Plan)
	if err != nil {
		return err
	}
	if err := emit.Write(a.config.Out, files); err != nil {
		return err
	}
	a.warnAboutCatalogServer(filepath.Dir(dir), files)
	return emit.Write(dir, []emit.File{table})
}

// FindStale returns the files that Write would change. Their names are relative to Config.Out.
func (a *Analysis) FindStale(files []emit.File) ([]emit.StaleFile, error) {
	stale, err := emit.FindStale(a.config.Out, files)
	dir := a.config.runtimeDir()
	if err != nil || dir == "" {
		return stale, err
	}
	table, err := emit.RenderRuntimeTable(a.Plan)
	if err != nil {
		return nil, err
	}
	inRuntime, err := emit.FindStale(dir, []emit.File{table})
	for _, file := range inRuntime {
		stale = append(stale, emit.StaleFile{Name: filepath.Join("..", "runtime", file.Name), Why: file.Why})
	}
	return stale, err
}
