package starter

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/spec"
)

const (
	orders = `openapi: 3.0.3
info: {title: Orders, version: "1"}
paths:
  /orders:
    post:
      operationId: createOrder
      parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}]
      responses: {"204": {description: added}}
`
	commonSettings = "out: catalog\npackage: catalog\nrouter: echo\n"
)

// settingsOf returns the planned configuration without its comments and blank lines.
func settingsOf(p *Project) (settings string) {
	for line := range strings.Lines(string(p.files[p.ConfigFile])) {
		if line != "\n" && !strings.HasPrefix(line, "#") {
			settings += line
		}
	}
	return settings
}

func TestSettingsMatchSpec(t *testing.T) {
	t.Parallel()
	const schemas = "components:\n  schemas:\n    TableMetadata: {type: object}\n    CreateViewRequest: {required: [properties]}\n"
	const catalog = "spec: " + specFile + "\nout: catalog\npackage: catalog\nrouter: echo\n"
	const allSettings = "raw: [TableMetadata, ViewMetadata]\n" +
		"optional: [CreateViewRequest.properties]\nrules:\n"
	namespaces := strings.Replace(orders, "/orders", "/v1/{prefix}/namespaces", 1)
	for name, test := range map[string]struct{ spec, want string }{
		"non-Iceberg API": {orders, "spec: own.yaml\n" + commonSettings},
		"other header":    {strings.Replace(orders, "Idempotency-Key", "Request-Token", 1), "spec: own.yaml\n" + commonSettings},
		"Iceberg's names": {strings.Replace(orders, "createOrder", "createView", 1) + schemas, "spec: own.yaml\n" + commonSettings},
		"only namespaces": {namespaces, catalog + "rules:\n"},
		"some of the names": {
			namespaces + schemas,
			catalog + "raw: [TableMetadata]\noptional: [CreateViewRequest.properties]\nrules:\n",
		},
		"all of the names, in another layout": {
			strings.NewReplacer("{prefix}", "{catalog}", "IcebergErrorResponse", "Failure").Replace(string(spec.Document())),
			catalog + allSettings,
		},
		"all of the names": {
			string(spec.Document()) + "# own",
			catalog + allSettings,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := newDir(t, map[string]string{"go.mod": goMod, "own.yaml": test.spec})
			p, err := Plan(t.Context(), Options{Folder: dir, Spec: filepath.Join(dir, "own.yaml"), Generate: true})
			if err != nil {
				t.Fatal(err)
			}
			if got := settingsOf(p); got != test.want {
				t.Errorf("got:\n%swant:\n%s", got, test.want)
			}
			if text := string(p.files[p.ConfigFile]); strings.Contains(text, "Java") != strings.Contains(text, "optional:") {
				t.Errorf("a comment outlived its setting:\n%s", text)
			}
		})
	}
}

func TestCustomSpecIsCopiedOnlyFromOutsideModule(t *testing.T) {
	t.Parallel()
	root := newDir(t, map[string]string{
		"team/go.mod": goMod, "team/api/orders.yaml": orders, "team/same.yaml": orders, "team/taken.yaml": "ours",
		"orders.yaml": orders, "same.yaml": orders, "taken.yaml": orders, generator.ConfigFile: orders,
		"split.yaml": orders + "  /more: {$ref: 'more.yaml'}\n",
	})
	if err := os.Symlink("team", filepath.Join(root, "link")); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("team/api", filepath.Join(root, "deep")); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		dir, spec, want string
		isCopied        bool
	}{
		{spec: "team/api/orders.yaml", want: "api/orders.yaml"},
		{spec: "team/api/orders.yaml", dir: "team/cmd/new", want: "../../api/orders.yaml"},
		{spec: "team/api/orders.yaml", dir: "link", want: "api/orders.yaml"},
		{spec: "link/api/orders.yaml", want: "api/orders.yaml"},
		{spec: "split.yaml", want: "../split.yaml"},
		{spec: "split.yaml", dir: "link/new", want: "../../split.yaml"},
		{spec: "split.yaml", dir: "deep/new", want: filepath.Join(root, "split.yaml")}, // ".." is ambiguous
		{spec: "same.yaml", want: "same.yaml"},
		{spec: "orders.yaml", want: "orders.yaml", isCopied: true},
		{spec: "taken.yaml", want: "onceberg-taken.yaml", isCopied: true},
		{spec: generator.ConfigFile, want: "openapi.yaml", isCopied: true},
	} {
		dir := filepath.Join(root, cmp.Or(test.dir, "team"))
		p, err := Plan(t.Context(), Options{Folder: dir, Spec: filepath.Join(root, test.spec), Generate: true})
		if err != nil {
			t.Fatal(err)
		}
		_, isCopied := p.files[filepath.Join(dir, test.want)]
		if got := settingsOf(p); got != "spec: "+test.want+"\n"+commonSettings || isCopied != test.isCopied {
			t.Errorf("case %+v: Plan copied the spec = %v, want %v; settings:\n%s", test, isCopied, test.isCopied, got)
		}
	}
}

func TestStarterIsRejectedInNonIcebergProject(t *testing.T) {
	t.Parallel()
	catalog := string(spec.Document())
	for name, test := range map[string]struct {
		configured, given string // the texts of the project's spec and of --spec
		isRejected        bool
	}{
		"configured":                {configured: orders, isRejected: true},
		"configured and given":      {configured: orders, given: orders, isRejected: true},
		"replaces a catalog's spec": {configured: catalog, given: orders, isRejected: true},
		"replaces a missing spec":   {given: orders, isRejected: true},
		"replaced by Iceberg's":     {configured: orders, given: catalog},
		"catalog in another layout": {configured: strings.NewReplacer("{prefix}", "{catalog}", "IcebergErrorResponse", "Failure").Replace(catalog)},
		"configured catalog":        {configured: catalog},
	} {
		files := map[string]string{"go.mod": goMod, generator.ConfigFile: "spec: " + specFile, "own.yaml": test.given}
		if test.configured != "" {
			files[specFile] = test.configured
		}
		options := Options{Folder: newDir(t, files)}
		if test.given != "" {
			options.Spec = filepath.Join(options.Folder, "own.yaml")
		}
		_, err := Plan(t.Context(), options)
		if (err != nil) != test.isRejected || err != nil && !strings.Contains(err.Error(), "add --generate") {
			t.Errorf("%s: Plan error = %v, want a suggestion to add --generate = %t", name, err, test.isRejected)
		}
	}
}

func TestRerunSaysHowToUpdateACopy(t *testing.T) {
	t.Parallel()
	root := newDir(t, map[string]string{
		"team/go.mod": goMod, "team/" + generator.ConfigFile: "spec: orders.yaml", "team/orders.yaml": orders,
		"orders.yaml": orders + "# changed",
	})
	source := filepath.Join(root, "orders.yaml")
	_, err := Plan(t.Context(), Options{Folder: filepath.Join(root, "team"), Spec: source, Generate: true})
	if want := "copy " + source + " over it"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestOnlyCatalogsRequireIdempotencyKeys(t *testing.T) {
	t.Parallel()
	const advice = "use the spec of Iceberg 1.11.0"
	keyless := strings.Replace(orders, "Idempotency-Key", "Request-Token", 1)
	oldCatalog := strings.Replace(keyless, "/orders", "/v1/{prefix}/namespaces", 1)
	for name, test := range map[string]struct {
		spec, configured string // configured is the project's current spec, if it has one
		server           bool
		want             string // part of the error
	}{
		"old catalog":                  {spec: oldCatalog, want: advice},
		"not OpenAPI 3":                {spec: "swagger: '1.2'", want: "OpenAPI 3"},
		"syntax error":                 {spec: orders + "\tbroken", want: "own.yaml:9: invalid YAML"},
		"syntax error, for a server":   {spec: "\tbroken", server: true, want: "own.yaml:1: invalid YAML"},
		"server for a non-Iceberg API": {spec: orders, server: true, want: "add --generate"},
		"replaces a non-Iceberg API":   {spec: keyless, configured: orders},
		"replaces a catalog's spec":    {spec: keyless, configured: string(spec.Document()), want: advice},
		"old catalog replaces a new":   {spec: oldCatalog, configured: string(spec.Document()), want: advice},
	} {
		files := map[string]string{"go.mod": goMod, "own.yaml": test.spec}
		if test.configured != "" {
			files[generator.ConfigFile], files[specFile] = "spec: "+specFile, test.configured
		}
		dir := newDir(t, files)
		_, err := Plan(t.Context(), Options{Folder: dir, Spec: filepath.Join(dir, "own.yaml"), Generate: !test.server})
		if (err != nil) != (test.want != "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
}

// No relative path leads to another drive on Windows. A relative base directory makes filepath.Rel
// fail in the same way on every system.
func TestRelativePathFallsBackToAbsolute(t *testing.T) {
	t.Parallel()
	target := filepath.Join(t.TempDir(), "api.yaml")
	if got, err := relativePath("shop", target); got != filepath.ToSlash(target) || err != nil {
		t.Errorf("relativePath = %q, %v; want %q", got, err, target)
	}
}
