// Package dependencies checks which packages and modules each part of onceberg may import.
package dependencies

import (
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/imports"
	_ "github.com/onceberg/onceberg/internal/testkit/testenv"
)

const module = imports.Module

// signer is the dependency-free module that conform signs requests with. It is not part of the AWS
// SDK.
const signer = "github.com/aws/smithy-go/aws-http-auth"

// Groups of third-party packages. Each path also covers its subpackages.
var (
	optionalClouds = imports.OptionalClouds
	clouds         = imports.Clouds
	iceberg        = imports.Iceberg
	generators     = imports.Generators
	databases      = []string{"github.com/uptrace/bun", "github.com/go-sql-driver/mysql", "modernc.org/sqlite", "mellium.im/sasl", "github.com/jackc"}
	drivers        = []string{"github.com/uptrace/bun/driver", "github.com/go-sql-driver/mysql", "modernc.org/sqlite", "github.com/jackc"}
	routers        = []string{"github.com/labstack/echo"}
	validators     = []string{"github.com/santhosh-tekuri/jsonschema", "github.com/dlclark/regexp2"}
)

// TestDependencies checks which packages a package may compile, directly or indirectly.
func TestDependencies(t *testing.T) {
	t.Parallel()
	const (
		runtime   = "internal/commitcheck runtime runtime/internal/... runtime/jsoncodec internal/iceberg internal/wire/jsonread internal/wire/keytime internal/wire/logkey internal/metadata/compression internal/wire/pathtemplate internal/database/rollback internal/wire/secretname internal/wait store"
		generated = "generated runtime/codec internal/wire/pattern runtime/echov4 " + runtime
		sqlstore  = "store/sqlstore store/bunstore internal/database/sqlpool internal/database/migration internal/database/sqldialect internal/database/sqltx internal/database/dsntext internal/database/pgconnect internal/database/rollback"
		engine    = "internal/commitcheck internal/metadata/... internal/database/rollback "
		catalog   = "cmd/server/internal/catalog/"
	)
	tests := []struct {
		packages  string // for go list
		own       string // other packages of this project that they may import
		forbidden [][]string
	}{
		{"spec", "", [][]string{iceberg, clouds, databases, generators}},
		{"templates", "", [][]string{iceberg, clouds, databases, generators, routers}},
		{"generator/...", "templates runtime/codec/residual internal/iceberg internal/wire/pattern internal/wire/jsonread internal/wire/pathtemplate internal/wire/secretname internal/config/textfile", [][]string{iceberg, clouds, databases, routers}},
		{"cmd/gen", "cmd/gen/internal/starter cmd/gen/internal/stubs runtime/codec/residual internal/config/flaghelp internal/iceberg internal/wire/pattern internal/wire/jsonread internal/wire/pathtemplate internal/wire/secretname internal/version internal/config/textfile spec examples generator/... templates", [][]string{iceberg, clouds, databases, routers}},

		{"store", "", [][]string{iceberg, clouds, databases, generators, routers}},
		{"store/memory", "store", [][]string{iceberg, clouds, databases, generators, routers}},
		{"store/purge", "store internal/wait", [][]string{iceberg, clouds, databases, generators, routers}},
		{"store/storetest", "store", [][]string{iceberg, clouds, databases, generators, routers}},
		{"runtime/bunguard", "store/purge " + sqlstore + " " + runtime, [][]string{iceberg, clouds, drivers, generators, routers}},
		{"store/sqlstore", "store internal/wire/keytime internal/wait " + sqlstore, [][]string{iceberg, clouds, generators, routers}},

		{"runtime", runtime, [][]string{iceberg, clouds, databases, generators, routers}},
		{"runtime/codec", "internal/wire/pattern " + runtime, [][]string{iceberg, clouds, databases, generators, routers, validators}},
		{"runtime/codec/residual", "internal/wire/jsonread internal/wire/pattern", [][]string{iceberg, clouds, databases, generators, routers}},
		{"runtime/otelmetrics", runtime, [][]string{iceberg, clouds, databases, generators, routers}},
		{"generated", generated, [][]string{iceberg, clouds, databases, generators, validators}},

		{"metadata", engine + runtime, [][]string{iceberg, clouds, databases, generators, routers}},
		{"internal/commitcheck", "internal/iceberg internal/wire/jsonread", [][]string{iceberg, clouds, databases, generators, routers}},
		{"cmd/proxy", "client internal/... " + generated, [][]string{iceberg, clouds, databases, generators}},
		{
			"client", "internal/commitcheck internal/wire/buffered internal/wire/retryafter " + runtime,
			[][]string{iceberg, clouds, databases, generators, routers},
		},
		{"client/clienttest", "internal/faultproxy", [][]string{iceberg, clouds, databases, generators, routers}},
		{"cmd/conform", "conformance/... client/clienttest internal/config/durations internal/faultproxy internal/config/flaghelp spec internal/wire/retryafter internal/wire/speccheck internal/config/textfile internal/version internal/workload " + generated, [][]string{iceberg, clouds, databases, generators}},

		{catalog + "files", engine + runtime, [][]string{optionalClouds, databases, generators, routers}},
		{catalog + "manifests/...", catalog + "files " + engine + runtime, [][]string{optionalClouds, databases, generators, routers}},
		{catalog + "...", "cmd/server/internal/audit " + engine + generated + " " + sqlstore, [][]string{optionalClouds, generators}},
		{"cmd/server", engine + "internal/config/durations internal/config/flaghelp internal/config/textfile cmd/server/... runtime/... store/... " + generated + " " + sqlstore, [][]string{generators}},
	}
	var patterns []string
	for _, test := range tests {
		if !testkit.Short() || !strings.HasPrefix(test.packages, "cmd/server") {
			patterns = append(patterns, module+"/"+test.packages)
		}
	}
	found := dependenciesByPattern(t, patterns)
	for _, test := range tests {
		t.Run(test.packages, func(t *testing.T) {
			if strings.HasPrefix(test.packages, "cmd/server") {
				needServerModules(t)
			}
			if len(found[module+"/"+test.packages]) == 0 {
				t.Fatal("no package matches")
			}
			allowed := strings.Fields(test.own + " " + test.packages)
			forbidden := slices.Concat(test.forbidden...)
			for dependency := range found[module+"/"+test.packages] {
				includes := func(name string) bool { return imports.Includes(name, dependency) }
				if own, ok := strings.CutPrefix(dependency, module+"/"); ok && !slices.ContainsFunc(allowed, func(name string) bool {
					return own == name || strings.HasSuffix(name, "/...") && strings.HasPrefix(own+"/", strings.TrimSuffix(name, "..."))
				}) {
					t.Errorf("%s must not depend on %s", test.packages, own)
				} else if !ok && !includes(signer) && slices.ContainsFunc(forbidden, includes) {
					t.Errorf("%s must not depend on %s", test.packages, dependency)
				}
			}
		})
	}
}

// TestInternalImportsNoPublicPackage checks that the packages in the root internal directory stay
// below the public ones. The test helpers in internal/testkit may import anything.
func TestInternalImportsNoPublicPackage(t *testing.T) {
	t.Parallel()
	exceptions := []string{
		// This is cmd/proxy's handler. Tests in both modules run it in process, and couldn't import
		// it from cmd/proxy/internal.
		"internal/proxy=client", "internal/proxy=generated", "internal/proxy=runtime",
		// Its errors reach the guard directly, from a request body's Read, so they must already be
		// of type runtime.Error.
		"internal/metadata/work=runtime",
		// It recognizes a runtime.Error from the application's storage functions, and converts
		// faults to responses for both package metadata and the server.
		"internal/metadata/storage=runtime",
	}
	const pairs = `{{range .Imports}}{{$.ImportPath}}={{.}} {{end}}`
	var found []string
	for _, pair := range imports.GoList(t, ".", "-f", pairs, module+"/internal/...") {
		importer, imported, _ := strings.Cut(pair, "=")
		isPublic := imports.Includes(module, imported) && !imports.Includes(module+"/internal", imported)
		if !isPublic || imports.Includes(module+"/internal/testkit", importer) {
			continue
		}
		pair = strings.ReplaceAll(pair, module+"/", "")
		found = append(found, pair)
		if !slices.Contains(exceptions, pair) {
			t.Errorf("%s must not import the public package %s", importer, imported)
		}
	}
	for _, pair := range exceptions {
		if !slices.Contains(found, pair) {
			t.Errorf("the exception %s is no longer needed; remove it", pair)
		}
	}
}

// TestForbiddenNamesExist finds misspelled names in the groups above: a command must depend on each name.
func TestForbiddenNamesExist(t *testing.T) {
	needServerModules(t)
	t.Parallel()
	all := imports.All(t, ".", "-tags=gcs,azure", module+"/cmd/server", module+"/cmd/gen")
	for _, name := range slices.Concat(iceberg, clouds, generators, databases, drivers, routers) {
		if !slices.ContainsFunc(all, func(dependency string) bool { return imports.Includes(name, dependency) }) {
			t.Errorf("no command depends on %s", name)
		}
	}
}

// TestRootModule checks that depending on the root module pulls in few other modules, and leaves an
// application's gRPC, cloud SDK and OpenTelemetry SDK versions alone.
func TestRootModule(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	goMod, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	if n := len(goMod.Require); n > 75 {
		t.Errorf("go.mod lists %d modules, more than 75", n)
	}
	unwanted := slices.Concat(iceberg, clouds, []string{"go.opentelemetry.io/otel/sdk"})
	for _, required := range imports.GoList(t, "../..", "-m", "-f", "{{.Path}}", "all") {
		if required != signer && slices.ContainsFunc(unwanted, func(name string) bool { return imports.Includes(name, required) }) {
			t.Errorf("the root module requires %s; go mod why -m %[1]s", required)
		}
	}
}

// dependenciesByPattern is like calling imports.All for each pattern, but runs the go command only
// once.
func dependenciesByPattern(t *testing.T, patterns []string) map[string]map[string]bool {
	t.Helper()
	const pairs = `{{range $pattern := .Match}}{{$pattern}}={{$.ImportPath}} {{range $.Deps}}{{$pattern}}={{.}} {{end}}{{end}}`
	found := map[string]map[string]bool{}
	for _, pair := range imports.GoList(t, ".", append([]string{"-f", pairs}, patterns...)...) {
		pattern, dependency, _ := strings.Cut(pair, "=")
		if found[pattern] == nil {
			found[pattern] = map[string]bool{}
		}
		found[pattern][dependency] = true
	}
	return found
}

// needServerModules skips the test under -short, to avoid downloading the catalog server's large
// modules.
func needServerModules(t *testing.T) {
	t.Helper()
	testkit.SkipIfShort(t, "downloads the catalog server's modules")
}
