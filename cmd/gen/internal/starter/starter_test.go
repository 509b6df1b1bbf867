package starter

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/manual"
	"github.com/onceberg/onceberg/spec"
)

const (
	goMod   = "module acme/lake\n\ngo 1.27.0\n"
	program = "package main\n\nfunc main() {}\n"
)

func newDir(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestPlan(t *testing.T) {
	t.Parallel()
	const next = "next steps"
	type files = map[string]string
	page := manual.Read(t, "../../../..", "docs/library/existing-server.md")
	documented := func(router string) string {
		block := manual.CodeBlock.FindStringSubmatch(manual.Between(t, page, "\n### "+router+"\n", "\n#"))
		return strings.ReplaceAll(block[2], "\n", "\n\t")
	}
	const nonIcebergSpec = "openapi: 3.0.3\ninfo: {title: Shop, version: '1'}\npaths: {/a: {post: {responses: {'204': {description: done}}}}}"
	for name, test := range map[string]struct {
		files     files
		dir, spec string
		generate  bool
		want      files // a part of each file; empty if the file must not be written
	}{
		"empty folder": {want: files{
			"router.go": "labstack/echo/v4", "README.md": "go run .", ".gitignore": "/.venv\n",
			"onceberg.yaml": "router: echo", summariesFile: "createTable", specFile: "openapi", next: "go run .",
		}},
		"only the generated package": {generate: true, want: files{
			"main.go": "", "onceberg.yaml": "raw: [TableMetadata", specFile: "openapi", next: "go tool gen stubs --dir server",
			"catalog/generate.go": "package catalog\n\n//go:generate go tool gen --config ../onceberg.yaml\n",
		}},
		"only the generated package, again": {
			files:    files{"catalog/generate.go": generateFileStart + "package catalog\n//go:generate go tool gen"},
			generate: true, want: files{"onceberg.yaml": "out: catalog\n", "catalog/generate.go": "", "catalog/onceberg_generate.go": ""},
		},
		"generate.go from an earlier release": {
			files:    files{"catalog/generate.go": "// Created by \"gen init\" so that \"go generate\" regenerates this package.\r\npackage catalog\n//go:generate go tool gen"},
			generate: true, want: files{"onceberg.yaml": "out: catalog\n", "catalog/generate.go": "", "catalog/onceberg_generate.go": ""},
		},
		"generated package beside the team's generate.go": {
			files:    files{"go.mod": goMod, "onceberg.yaml": "spec: s.yaml\nout: .\npackage: lake", "generate.go": "package lake\n//go:generate stringer"},
			generate: true, want: files{"generate.go": "", "onceberg_generate.go": "package lake\n\n//go:generate go tool gen --config onceberg.yaml\n"},
		},
		"existing go:generate line": {
			files:    files{"go.mod": goMod, "app.go": program + "//go:generate go tool gen\n"},
			generate: true, want: files{"catalog/generate.go": "", next: "catalog.Handler(api, guard)"},
		},
		"new folder in a module": {
			files: files{"go.mod": goMod, "team.go": "package team"}, dir: "cmd/lake",
			want: files{"cmd/lake/tables.go": `"acme/lake/cmd/lake/catalog"`},
		},
		"configuration decides": {
			files: files{"go.mod": goMod, "README.md": "ours", "onceberg.yaml": "spec: s.yaml\nout: gen/api\npackage: api\nrouter: echo5 # ours\nraw: [Schema, CommitTableRequest]"},
			want: files{
				"router.go": "echo/v5", "tables.go": `catalog "acme/lake/gen/api"`, "s.yaml": "openapi", "README.md": "",
				"onceberg.yaml": "# ours\nraw: [Schema, TableMetadata, ViewMetadata]\noptional: [", next: "optional: [",
			},
		},
		"own spec has the doc comments": {
			files: files{"own.yaml": string(spec.Document()) + "# own"}, spec: "own.yaml",
			want: files{specFile: "# own", summariesFile: ""},
		},
		"existing server": {
			files: files{"go.mod": goMod, "app.go": program},
			want:  files{"main.go": "", "README.md": "", "onceberg.yaml": "", specFile: "", next: "runtime.Protect(handler, guard)"},
		},
		"existing server with its transaction behind the guard": {
			files: files{"go.mod": goMod, "app.go": program},
			want:  files{next: "http.Handler(router)\n\thandler = runtime.Middleware(guard, runtime.IcebergOperations())(handler)\n\thandler = authenticate("},
		},
		"existing server on Echo with its transaction behind the guard": {
			files: files{"go.mod": goMod, "app.go": "package main\nimport \"github.com/labstack/echo/v4\""},
			want:  files{next: "echov4.Protect(e, guard)\n\t// If you have transaction middleware, e.Use(transaction) goes here."},
		},
		"existing server on Fiber": {
			files: files{"go.mod": goMod, "app.go": "package main\nimport \"github.com/gofiber/fiber/v3\""},
			want:  files{next: "fiber/v3/middleware/adaptor"},
		},
		"existing server on Fiber gets the manual's code": {
			files: files{"go.mod": goMod, "app.go": "package main\nimport \"github.com/gofiber/fiber/v2\""},
			want:  files{next: documented("Fiber")},
		},
		"existing server on Gin gets the manual's code": {
			files: files{"go.mod": goMod, "app.go": "package main\nimport \"github.com/gin-gonic/gin\""},
			want:  files{next: documented("Gin")},
		},
		"existing server on Gin with a non-Iceberg API authenticates before the guard": {
			files: files{"go.mod": goMod, "app.go": "package main\nimport \"github.com/gin-gonic/gin\"", "api.yaml": nonIcebergSpec},
			spec:  "api.yaml",
			want:  files{next: "existing-server.md#routers.\n\thandler := transaction(router)"},
		},
		"existing server on Fiber with a non-Iceberg API gets no wiring": {
			files: files{"go.mod": goMod, "app.go": "package main\nimport \"github.com/gofiber/fiber/v3\"", "api.yaml": nonIcebergSpec},
			spec:  "api.yaml",
			want:  files{next: "existing-server.md#routers.\n\nAll nodes"},
		},
		"existing server that imports the generated package": {
			files: files{"go.mod": goMod, "app.go": "package main\nimport \"acme/lake/catalog\""},
			want:  files{"onceberg.yaml": "out: catalog", next: "was not changed"},
		},
		"existing server in subfolders, with a package catalog": {
			files: files{"go.mod": goMod, "catalog/routes.go": "package catalog\nimport \"github.com/labstack/echo/v5\""}, generate: true,
			want: files{"main.go": "", "onceberg.yaml": "out: catalogapi", next: "echov5.Mount(e, group, catalogapi.Routes(api, guard))\n\nAll nodes"},
		},
		"existing server with bun, and generated handlers": {
			files: files{"go.mod": goMod + "\nrequire " + bunModule + " v1.2.18\n", "app.go": program}, generate: true,
			want: files{next: "bunguard.New(ctx, db, runtime.Config{Mode: runtime.ModeTransactional})"},
		},
		"existing server with bun, whose handlers use the pool": {
			files: files{"go.mod": goMod + "\nrequire " + bunModule + " v1.2.18\n", "app.go": program},
			want:  files{next: "bunguard.New(ctx, db, runtime.Config{})"},
		},
		"bun only in a dependency": {
			files: files{"go.mod": goMod + "\nrequire " + bunModule + " v1.2.18 // indirect\n", "app.go": program}, generate: true,
			want: files{next: `sqlguard.Open(ctx, "sqlite:keys.db", runtime.Config{})`},
		},
		"existing server with a non-Iceberg API": {
			files: files{"go.mod": goMod, "app.go": program, "api.yaml": nonIcebergSpec},
			spec:  "api.yaml",
			want:  files{next: `"sqlite:keys.db", runtime.Config{SealKey: []byte(os.Getenv("SEAL_KEY"))})`},
		},
		"existing server with a non-Iceberg API and its configuration": {
			files: files{"go.mod": goMod, "app.go": program, "api.yaml": nonIcebergSpec, "onceberg.yaml": "spec: api.yaml"}, generate: true,
			want: files{next: `"sqlite:keys.db", runtime.Config{SealKey: []byte(os.Getenv("SEAL_KEY"))})`},
		},
		"existing server whose keys are in a file": {
			files: files{"go.mod": goMod, "app.go": program},
			want:  files{next: "Add keys.db* to .gitignore and .dockerignore.\nIf the server"},
		},
		"existing server with a spec from before the keys": {
			files: files{"go.mod": goMod, "app.go": program, specFile: "openapi: 3.0.3"}, generate: true,
			want: files{specFile: "", "onceberg-" + specFile: "Idempotency-Key", "onceberg.yaml": "spec: onceberg-" + specFile},
		},
		"spec in several files": {
			files: files{"api/main.yaml": "paths: {$ref: './paths.yaml'}"}, spec: "api/main.yaml",
			want: files{specFile: "", "onceberg.yaml": "spec: api/main.yaml"},
		},
		"new spec replaces the copy": {
			files: files{"onceberg.yaml": "spec: " + specFile, specFile: "old", "new.yaml": "new Idempotency-Key"}, spec: "new.yaml",
			want: files{specFile: "new", specFile + ".old": "old"},
		},
		"second run": {
			files: files{"go.mod": goMod, "a.go": "package main\nimport \"acme/lake/generated\"", "onceberg.yaml": "spec: s.yaml", "s.yaml": string(spec.Document())},
			want:  files{"main.go": "", "s.yaml": "", next: "was not changed"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := realPath(newDir(t, test.files)) // behind a link, go.mod may need an absolute path
			options := Options{Folder: filepath.Join(dir, test.dir), Generate: test.generate}
			if test.spec != "" {
				options.Spec = filepath.Join(dir, test.spec)
			}
			p, err := Plan(t.Context(), options)
			if err != nil {
				t.Fatal(err)
			}
			p.files[filepath.Join(dir, next)] = []byte(p.NextSteps)
			if p.adoption != nil {
				instructions, _ := render("instructions.txt", p.adoption)
				p.files[filepath.Join(dir, next)] = append(instructions, p.NextSteps...)
			}
			for file, want := range test.want {
				if got, written := p.files[filepath.Join(dir, file)]; written != (want != "") || !strings.Contains(string(got), want) {
					t.Errorf("%s: want %q in %.2000q; files: %v", file, want, got, slices.Sorted(maps.Keys(p.files)))
				}
			}
			if checkout := p.module.Replace[0].New.Path; filepath.IsAbs(checkout) || !exists(filepath.Join(p.module.dir(), checkout, "go.work")) {
				t.Errorf("go.mod must have the relative path of the checkout: %s", checkout)
			}
		})
	}
}

func TestFailureRestoresFiles(t *testing.T) {
	t.Parallel()
	dir := newDir(t, map[string]string{"go.mod": goMod})
	p, err := Plan(t.Context(), Options{Folder: dir})
	if err != nil {
		t.Fatal(err)
	}
	failure := errors.New("the generator failed")
	err = p.Write(t.Context(), func() error { return failure })
	entries, _ := os.ReadDir(dir)
	if text, _ := os.ReadFile(filepath.Join(dir, "go.mod")); !errors.Is(err, failure) || len(entries) != 1 || string(text) != goMod {
		t.Errorf("error = %v, files = %v; want the injected failure and only the original go.mod, got:\n%s", err, entries, text)
	}
}

func TestSpecIsNotReplaced(t *testing.T) {
	t.Parallel()
	for configured, want := range map[string]string{"acme-" + specFile: "does not replace", specFile: "with --also and an overlay"} {
		dir := newDir(t, map[string]string{"onceberg.yaml": "spec: " + configured, configured: "ours", "new.yaml": "openapi: 3.0.3"})
		if _, err := Plan(t.Context(), Options{Folder: dir, Spec: filepath.Join(dir, "new.yaml")}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", configured, err, want)
		}
	}
}
