package starter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/mod/modfile"
)

// copyDir is where onceberg is vendored, relative to the module root.
const copyDir = "third_party/onceberg"

// copyNotice starts the copy's README. Vendor never replaces a directory without it.
const copyNotice = "# A copy of onceberg\n\n" +
	"`gen vendor` has written this folder, and replaces it when it runs again. Do not change its files.\n"

// Vendor copies onceberg from a clone into the current module, points go.mod at the copy, and
// returns a summary for the user. If clone is empty, Vendor looks for one. It restores all files if
// a step fails or ctx is canceled.
func Vendor(ctx context.Context, clone string) (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	m, err := findModule(ctx, dir)
	if err != nil {
		return "", err
	}
	if m.original == nil {
		return "", fmt.Errorf(`%s is not in a Go module; run "gen init" or "go mod init" first`, dir)
	}
	if clone, err = m.chooseClone(ctx, clone); err != nil {
		return "", err
	}
	files, err := libraryFiles(ctx, clone)
	if err != nil {
		return "", err
	}
	previous := commitOfCopy(filepath.Join(m.dir(), copyDir))
	commit := commitOf(ctx, clone)
	files["README.md"] = []byte(copyNotice)
	if commit != "" {
		files["README.md"] = []byte(copyNotice + commitLabel + commit + "`.\n")
	}
	files[".gitignore"] = []byte("# The copy needs all its files, whatever the repository ignores.\n!*\n")
	if err := changeFiles(ctx, func(j *journal) error { return m.useCopy(ctx, j, files) }); err != nil {
		return "", err
	}
	size := 0
	for _, text := range files {
		size += len(text)
	}
	text := fmt.Sprintf("Copied %d files (%.1f MB) from %s to %s. Commit that directory with go.mod and go.sum.\n",
		len(files), float64(size)/1e6, clone, copyDir)
	if previous != "" && previous != commit {
		text += fmt.Sprintf("The vendored commit changed: %s -> %s\n", previous, cmp.Or(commit, "unknown"))
	}
	return text + m.describeChanges() + m.describeSharedCopy(), nil
}

// chooseClone returns the absolute path of the clone to copy. named is the command's optional
// argument.
func (m *module) chooseClone(ctx context.Context, named string) (clone string, err error) {
	replaced := m.workspace.oncebergSource().Path
	if own := replacement(m.File); own != "" {
		replaced = absolutePath(m.dir(), own)
	}
	isOtherDir := replaced != "" && replaced != filepath.Join(m.dir(), copyDir)
	switch {
	case named != "":
		clone = named
	case isOtherDir && isOnceberg(replaced) && !isCopy(replaced):
		clone = replaced
	default:
		if clone, err = findCheckout(ctx); err != nil {
			return "", fmt.Errorf("%w, or pass the clone's path: gen vendor ../onceberg", err)
		}
	}
	switch {
	case clone == "":
		return "", errors.New("this gen is a published version, which Go downloads on each machine; " +
			"to use a clone instead, pass its path: gen vendor ../onceberg")
	case !exists(clone):
		return "", fmt.Errorf("directory %s does not exist", clone)
	case !isOnceberg(clone):
		return "", fmt.Errorf("%s is not a clone of onceberg", clone)
	case isCopy(clone):
		return "", fmt.Errorf("%s is itself a copy; pass the path of your onceberg clone: gen vendor ../onceberg", clone)
	}
	return filepath.Abs(clone)
}

func isOnceberg(dir string) bool {
	text, _ := os.ReadFile(filepath.Join(dir, "go.mod")) // a missing file has no module path
	return modfile.ModulePath(text) == onceberg
}

func isCopy(dir string) bool {
	text, _ := os.ReadFile(filepath.Join(dir, "README.md")) // a missing file has no notice
	title, _, _ := strings.Cut(copyNotice, "\n")
	return strings.HasPrefix(string(text), title)
}

// commitLabel precedes the commit in the copy's README.
const commitLabel = "\nIts source is the commit `"

// commitOfCopy returns the commit recorded in a copy's README, or "".
func commitOfCopy(dir string) string {
	text, _ := os.ReadFile(filepath.Join(dir, "README.md")) // a missing file names no commit
	_, rest, _ := strings.Cut(string(text), strings.TrimSpace(commitLabel))
	commit, _, _ := strings.Cut(rest, "`")
	return commit
}

// commitOf returns the commit that a clone has checked out, or "" if git can't tell.
func commitOf(ctx context.Context, clone string) string {
	commit, err := exec.CommandContext(ctx, "git", "-C", clone, "describe", "--always", "--dirty", "--abbrev=12").Output()
	if err != nil || !exists(filepath.Join(clone, ".git")) {
		return ""
	}
	return strings.TrimSpace(string(commit))
}

// replaceCopy replaces the contents of dir with files, which is keyed by relative path.
func replaceCopy(j *journal, dir string, files map[string][]byte) error {
	if exists(dir) && !isCopy(dir) {
		return fmt.Errorf("%s exists and was not created by gen vendor; remove it first", dir)
	}
	return j.replaceDir(dir, func(next string) error {
		for name, text := range files {
			if err := writeFile(filepath.Join(next, name), text); err != nil {
				return err
			}
		}
		return nil
	})
}

// useCopy writes the copy and points the module and its workspace at it.
func (m *module) useCopy(ctx context.Context, j *journal, files map[string][]byte) error {
	dir := filepath.Join(m.dir(), copyDir)
	line := replaceWithDir(onceberg, "", dir)
	if m.requiredVersion(onceberg) == "" {
		m.AddNewRequire(onceberg, "v0.0.0", false)
	}
	if err := m.addReplace(line); err != nil {
		return err
	}
	m.Cleanup()
	if err := m.beginChange(ctx, j); err != nil {
		return err
	}
	users := []*module{m}
	for _, sibling := range m.workspace.siblings() {
		if sibling.usesCopyOf(m) {
			sibling.inspect(ctx)
			users = append(users, sibling)
		}
	}

	if err := replaceCopy(j, dir, files); err != nil {
		return err
	}
	if err := m.saveWithWorkspace(line.target); err != nil {
		return err
	}
	for _, user := range users {
		if err := user.tidyForCopy(ctx); err != nil {
			return err
		}
	}
	if m.workspace != nil {
		if err := m.workspace.update(ctx); err != nil {
			return err
		}
	}
	return m.updateVendorDirs(ctx, j)
}

// usesCopyOf reports whether m replaces onceberg with the copy in other.
func (m *module) usesCopyOf(other *module) bool {
	return absolutePath(m.dir(), replacement(m.File)) == filepath.Join(other.dir(), copyDir)
}

// tidyForCopy runs "go mod tidy" only if a module is missing or if only go.sum would change.
// Otherwise tidy could drop a requirement that the application will need once the user adds the
// code that "gen init" printed.
func (m *module) tidyForCopy(ctx context.Context) error {
	if m.needsWorkspace {
		// The temporary go.mod is never tidy, so just have the go command add missing modules.
		problems, err := m.runGo(ctx, "list", "-mod=mod", "-e", "-deps", "-f", "{{with .Error}}{{.}}{{end}}", "./...", "tool")
		return cmp.Or(err, checkStrictMiddleware(problems))
	}
	if _, err := m.runGo(ctx, "list", "-mod=readonly", "-deps", "./...", "tool"); err != nil {
		return m.tidy(ctx)
	}
	// With -diff, tidy fails if a file would change. It prints no diff if it can't download a
	// module.
	if diff, _ := m.runGo(ctx, "mod", "tidy", "-diff"); strings.Contains(diff, "tidy/go.sum") && !strings.Contains(diff, "tidy/go.mod") {
		return m.tidy(ctx)
	}
	return nil
}
