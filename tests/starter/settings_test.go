package starter

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/imports"
	"github.com/onceberg/onceberg/internal/testkit/manual"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// TestHeavyDocumentedSettings compiles examples/app, whose handlers the manual shows, against a
// package generated from only the settings on the generator's page, and then from only its flags.
func TestHeavyDocumentedSettings(t *testing.T) {
	t.Parallel()
	dir := testproc.StableDir(t)
	execute(t, dir, "go", "mod", "init", "acme/lake")
	runInit(t, dir, generatorCommand(t, "gen init --generate"))
	copyExampleApp(t, dir, "acme/lake/catalog")
	generateAndBuild := func(command string) {
		t.Helper()
		if err := os.RemoveAll(filepath.Join(dir, "catalog")); err != nil {
			t.Fatal(err)
		}
		execute(t, dir, "sh", "-ec", `gen() { "$0" "$@"; }; `+command, buildGen(t))
		execute(t, dir, "go", "build", "-mod=mod", quickBuild, "./...")
	}

	writeFile(t, dir, "onceberg.yaml", genSettings.blocks(t, 1)[0])
	generateAndBuild("gen")

	execute(t, dir, "rm", "onceberg.yaml")
	execute(t, dir, "mv", "rest-catalog-open-api.yaml", "my-spec.yaml")
	generateAndBuild(generatorCommand(t, "gen --spec my-spec.yaml"))
}

// copyExampleApp copies examples/app to dir without its tests, and makes it import the generated
// package from importPath.
func copyExampleApp(t *testing.T, dir, importPath string) {
	t.Helper()
	app := filepath.Join(root, "examples", "app")
	files, err := os.ReadDir(app)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if name := file.Name(); strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			source := manual.Read(t, app, name)
			writeFile(t, dir, name, strings.ReplaceAll(source, imports.Module+"/examples/internal/catalog", importPath))
		}
	}
}
