package starter

import (
	"context"
	"encoding/json"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// This file selects the files of a clone that an application's module can need.

// listedPackage has the fields of "go list" that name the files of a package.
type listedPackage struct {
	ImportPath, Dir                     string
	GoFiles, IgnoredGoFiles, EmbedFiles []string
}

// isPublicPackage reports whether an application may import or run the package with a path below the module's root. The copy has all
// of these, so that a new import needs no new copy.
func isPublicPackage(path string) bool {
	segments := strings.Split(path, "/")
	return !slices.Contains(segments, "internal") && !slices.Contains([]string{"tests", "examples"}, segments[0]) && path != "cmd/demo"
}

// libraryFiles returns the files of the packages for applications and of their imports, by their paths in the clone. It leaves
// out tests, and includes the files for all operating systems.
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
	names := []string{"go.mod", ".gitattributes", "LICENSE", "NOTICE"}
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

// listPackages returns the packages of a clone by their paths below its root.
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

// oncebergImports returns the packages of onceberg that some files of a folder import, as paths below the module's root.
func oncebergImports(dir string, files []string) (paths []string, err error) {
	for _, name := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.ImportsOnly)
		if err != nil {
			return nil, err
		}
		for _, imported := range parsed.Imports {
			full, _ := strconv.Unquote(imported.Path.Value) // the parser has checked it
			if path, isOwn := strings.CutPrefix(full, onceberg+"/"); isOwn {
				paths = union(paths, path)
			}
		}
	}
	return paths, nil
}
