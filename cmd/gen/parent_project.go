package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/generator"
)

// findParentProject returns the nearest directory above dir, within its module, that contains a
// settings file. It returns "" if there is none, or if dir contains one itself.
func findParentProject(dir string) string {
	current, err := filepath.Abs(dir)
	if err != nil || hasFile(dir, generator.ConfigFile) {
		return ""
	}
	if target, err := filepath.EvalSymlinks(current); err == nil {
		current = target // ".." leads to the parent of a link's target
	}
	project := ""
	for !hasFile(current, "go.mod") {
		if current == filepath.Dir(current) {
			return ""
		}
		current = filepath.Dir(current)
		dir = filepath.Join(dir, "..")
		if project == "" && hasFile(current, generator.ConfigFile) {
			project = dir
		}
	}
	return project
}

func hasFile(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}

// isParentProjectSpec reports whether file is the spec configured by the parent project of the
// working directory.
func isParentProjectSpec(file string) bool {
	project := findParentProject(".")
	if project == "" {
		return false
	}
	settings, err := generator.ReadConfig(filepath.Join(project, generator.ConfigFile))
	if err != nil {
		return false
	}
	configured, _ := os.Stat(settings.Spec) // SameFile is false for a missing file
	given, _ := os.Stat(file)
	return os.SameFile(configured, given)
}

// parentProjectAdvice explains how to use the parent project's settings. It returns "" if gen has
// read a settings file, or if there is no parent project.
func parentProjectAdvice(source generator.Source) string {
	if source.File != "" {
		return ""
	}
	project := findParentProject(".")
	if project == "" {
		return ""
	}
	file := filepath.Join(project, generator.ConfigFile)
	return fmt.Sprintf("this directory has no settings; to use %s, add --config %[1]s or run gen in %q", file, project)
}

// noteParentProject prints parentProjectAdvice for a command that carries on with the default
// settings.
func noteParentProject(cmd *cobra.Command, source generator.Source) {
	if advice := parentProjectAdvice(source); advice != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), "gen: note:", advice)
	}
}
