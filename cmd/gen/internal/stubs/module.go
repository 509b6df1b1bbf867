package stubs

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"

	"github.com/onceberg/onceberg/generator"
)

// importPathFrom returns the path by which code in dir imports the generated package, or "" if dir
// is that package.
func importPathFrom(dir string, config generator.Config) (string, error) {
	if isSameDir(dir, config.Out) {
		return "", nil
	}
	if config.Package == "main" {
		return "", fmt.Errorf("the generated package is main, which cannot be imported; use --dir %s", config.Out)
	}
	generated, err := importPathOf(config.Out)
	if err != nil {
		return "", err
	}
	importer, err := importPathOf(dir)
	if err != nil {
		return "", err
	}
	if parent, _, ok := strings.CutLast(generated+"/", "/internal/"); ok && !strings.HasPrefix(importer+"/", parent+"/") {
		return "", fmt.Errorf("%s cannot import the internal package %s; choose a --dir within %s", importer, generated, parent)
	}
	return generated, nil
}

func isSameDir(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// importPathOf returns the import path of a directory, which need not exist.
func importPathOf(dir string) (string, error) {
	root, below := findUpward(dir, "go.mod")
	if root == "" {
		return "", fmt.Errorf(`%s is not in a Go module; create one with "go mod init"`, dir)
	}
	file := filepath.Join(root, "go.mod")
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	modulePath := modfile.ModulePath(text)
	if modulePath == "" {
		return "", fmt.Errorf("%s has no module directive", file)
	}
	importPath := path.Join(modulePath, below)
	return importPath, module.CheckImportPath(importPath)
}

// findUpward returns the nearest directory at or above dir that contains a file, and the
// slash-separated path from there to dir. root is empty if there is no such directory.
func findUpward(dir, file string) (root, below string) {
	root, err := filepath.Abs(dir)
	if err != nil {
		return "", ""
	}
	for !exists(filepath.Join(root, file)) {
		if root == filepath.Dir(root) {
			return "", ""
		}
		below = path.Join(filepath.Base(root), below)
		root = filepath.Dir(root)
	}
	return root, below
}

// vendorCommand returns the command that adds a package to the vendor directory above dir, or ""
// if the package is there already or the project doesn't vendor.
func vendorCommand(dir, importPath string) string {
	root, _ := findUpward(dir, "vendor/modules.txt")
	switch {
	case root == "" || exists(filepath.Join(root, "vendor", importPath)):
		return ""
	case exists(filepath.Join(root, "go.work")):
		return "go work vendor"
	}
	return "go mod vendor"
}

func exists(file string) bool {
	_, err := os.Lstat(file)
	return err == nil
}
