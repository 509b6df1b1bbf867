package starter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// This file selects the files that "gen vendor" copies from a clone.

// listedPackage holds the fields of the "go list" output that name a package's files.
type listedPackage struct {
	ImportPath, Dir                     string
	GoFiles, IgnoredGoFiles, EmbedFiles []string
}

// isPublicPackage reports whether applications may import or run the package at a module-relative
// path. All such packages are copied, so that adding an import doesn't require vendoring again.
func isPublicPackage(path string) bool {
	segments := strings.Split(path, "/")
	return !slices.Contains(segments, "internal") && !slices.Contains([]string{"docs", "tests", "examples"}, segments[0]) && path != "cmd/demo"
}

// libraryFiles returns the files of the public packages and their dependencies, and the manual,
// keyed by path within the clone. It omits tests, and includes the files for every operating system.
func libraryFiles(ctx context.Context, clone string) (map[string][]byte, error) {
	packages, err := listPackages(ctx, clone)
	if err != nil {
		return nil, err
	}
	var needed []string
	for path := range packages {
		if isPublicPackage(path) {
			needed = append(needed, path)
		}
	}
	names, err := manualFiles(clone)
	if err != nil {
		return nil, fmt.Errorf("list the manual in %s: %w", clone, err)
	}
	names = append(names, "go.mod", ".gitattributes", "LICENSE", "NOTICE")
	for i := 0; i < len(needed); i++ { // the loop appends the imports
		p := packages[needed[i]]
		isTest := func(name string) bool { return strings.HasSuffix(name, "_test.go") }
		sources := slices.DeleteFunc(slices.Concat(p.GoFiles, p.IgnoredGoFiles), isTest)
		for _, name := range slices.Concat(sources, p.EmbedFiles) {
			names = append(names, filepath.Join(needed[i], name))
		}
		imports, err := oncebergImports(p.Dir, sources)
		if err != nil {
			return nil, err
		}
		needed = union(needed, imports...)
	}
	files := map[string][]byte{}
	for _, name := range names {
		if files[name], err = os.ReadFile(filepath.Join(clone, name)); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// manualFiles returns the paths of the regular files in a clone's docs directory, if it has one. It
// omits Go files, which would add packages to the copy.
func manualFiles(clone string) (names []string, err error) {
	if _, err := os.Stat(filepath.Join(clone, "docs")); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	err = fs.WalkDir(os.DirFS(clone), "docs", func(name string, file fs.DirEntry, err error) error {
		if err == nil && file.Type().IsRegular() && filepath.Ext(name) != ".go" {
			names = append(names, filepath.FromSlash(name))
		}
		return err
	})
	return names, err
}

// listPackages returns a clone's packages, keyed by module-relative path.
func listPackages(ctx context.Context, clone string) (map[string]listedPackage, error) {
	listed, err := runGo(ctx, clone, []string{"GOWORK=off"},
		"list", "-mod=readonly", "-e", "-find", "-json=ImportPath,Dir,GoFiles,IgnoredGoFiles,EmbedFiles", "./...")
	if err != nil {
		return nil, err
	}
	packages := map[string]listedPackage{}
	for decoder := json.NewDecoder(strings.NewReader(listed)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("list the packages of %s: %w", clone, err)
		}
		packages[strings.TrimPrefix(p.ImportPath, onceberg+"/")] = p
	}
	return packages, nil
}

// oncebergImports returns the module-relative paths of the onceberg packages that the given files
// import.
func oncebergImports(dir string, files []string) (paths []string, err error) {
	for _, name := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.ImportsOnly)
		if err != nil {
			return nil, err
		}
		for _, imported := range parsed.Imports {
			full, _ := strconv.Unquote(imported.Path.Value) // already validated by the parser
			if path, isOwn := strings.CutPrefix(full, onceberg+"/"); isOwn {
				paths = union(paths, path)
			}
		}
	}
	return paths, nil
}
