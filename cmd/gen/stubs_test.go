package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

func TestStubsFirstAndLaterRuns(t *testing.T) {
	t.Parallel()
	p := newStubsProject(t, newStubsModule(t), "--spec", payments)
	checkFragments(t, p.stubs("server", "createPayment", "createPayment"),
		"created server/server.go\ncreated server/server_test.go\ncreated server/create_payment.go\n\n",
		"\t\tCreatePayment: s.CreatePayment,\n", "!ListPayments", "!vendor",
		"// CreatePayment handles POST /payments.\n//\n// Create a payment.\n// Takes an idempotency key.\nfunc")
	checkFragments(t, p.stubs("server", "--all"),
		"created server/list_payments.go\n", "\tListPayments: s.ListPayments,\n", "// Takes no idempotency key.", "!CreatePayment")
	checkFragments(t, p.stubs("server", "--all"), "Every operation already has a method.")
	checkFragments(t, p.stubs("server", "createPayment", "listPayments"),
		"createPayment already exists at server/create_payment.go:", "s.ListPayments,", "!s.CreatePayment", "!created")

	if err := os.Remove(p.path("server/create_payment.go")); err != nil {
		t.Fatal(err)
	}
	checkFragments(t, p.stubs("server", "--all"), "created server/create_payment.go\n", "!add its line")
	if r := p.gen("check"); r.code != exitOK {
		t.Errorf("gen check = %+v, want success", r)
	}
}

func TestHeavyStubsReadSealKey(t *testing.T) {
	t.Parallel()
	module := newStubsModule(t)
	p := newStubsProject(t, module, "--spec", payments)
	p.stubs("server", "createPayment")
	p.write(map[string]string{"server/key_test.go": `package server

import "testing"

func TestSealKey(t *testing.T) {
	t.Setenv("SEAL_KEY", "from the environment")
	if got := new(Server).GuardConfig().SealKey; string(got) != "from the environment" {
		t.Errorf("SealKey = %q", got)
	}
}
`})
	checkFragments(t, runGo(t, p.path("server"), "test", "-v", "-run", "TestSealKey"), "--- PASS: TestSealKey")
}

func TestStubsNameMissingLoads(t *testing.T) {
	t.Parallel()
	p := newStubsProject(t, newStubsModule(t), "--spec", icebergSpec,
		"--only", "listNamespaces,createNamespace,dropNamespace,loadNamespaceMetadata")
	checkFragments(t, p.stubs("server", "listNamespaces"), "!Also implement")
	checkFragments(t, p.stubs("server", "createNamespace", "dropNamespace"), "Also implement loadNamespaceMetadata, which")
	checkFragments(t, p.stubs("other", "createNamespace", "loadNamespaceMetadata"), "!Also implement")
	checkFragments(t, p.stubs("other", "dropNamespace"), "!Also implement")
}

func TestHeavyStubsInExistingPackages(t *testing.T) {
	t.Parallel()
	const head = "package own\nimport (\"context\"; pay $API)\n"
	const list = "(context.Context, pay.ListPaymentsInput) error { return nil }\n"
	module := newStubsModule(t)
	for name, test := range map[string]struct {
		dir, pkg string
		files    map[string]string
		want     []string
	}{
		"own Server": {
			files: map[string]string{"server/Server.go": "package own\ntype Server struct{ API, Mount int }\nfunc (e *Server) ListPayments() {}"},
			want:  []string{"server_api.go", "package own", "(s *Server) MountAPI(", "s.HandleListPayments,", "!type ", "!// Package"},
		},
		"main with colliding names": {
			dir: ".",
			files: map[string]string{
				"main.go": `package main; import web "net/http"; type Server struct{ *web.Server }
					var api, runtime, context, echo, http int; func main() {}`,
				"main_test.go": "package main; var memory, sendRequest, TestAPIRequiresAuthentication int",
			},
			want: []string{"package main", "type APIServer struct", "func sendAPIRequest("},
		},
		"renamed and moved": {
			files: map[string]string{"server/all.go": head + "type shop[T any] struct{ *lists }; type lists struct{}\n" +
				"func (h shop[T]) routes() pay.API { return pay.API{} }\nfunc (*lists) list" + list},
			want: []string{"func (h shop[T]) CreatePayment(", "CreatePayment: h.CreatePayment,", "!ListPayments", "!server.go"},
		},
		"wired to a closure": {
			files: map[string]string{"server/all.go": head + "type S struct{}\nfunc (s *S) API() (a pay.API) { a.ListPayments = func" + list + "return }"},
			want:  []string{"func (s *S) CreatePayment(", "!ListPayments"},
		},
		"wired in a function": {
			files: map[string]string{"server/all.go": head + "type store struct{}\nfunc (s *store) list" + list +
				"func routes(s *store) pay.API { return pay.API{ListPayments: s.list} }"},
			want: []string{"func (s *store) CreatePayment(", "API at server/all.go:5", "!server.go"},
		},
		"deleted server file": {
			files: map[string]string{"server/list.go": head + "func (s *Shop) list" + list},
			want:  []string{"type Shop struct", "// ListPayments: s.list,"},
		},
		"helpers and mocks": {
			files: map[string]string{
				"server/check.go":     head + "type S struct{}\nfunc (S) check(context.Context, pay.CreatePaymentInput) error { return nil }",
				"server/mock_test.go": head + "type mock struct{}\nvar _ = pay.API{ListPayments: mock{}.list}\nfunc (mock) list" + list,
			},
			want: []string{"create_payment.go", "list_payments.go"},
		},
		"build tags": {
			files: map[string]string{
				"server/a.go":          "//go:build !js\n\npackage own\ntype Server struct{}",
				"server/list_plan9.go": head + "func (*Server) ListPayments" + list,
				"server/script.go":     "//go:build ignore\n\npackage main\nfunc {",
				"server/tools.go":      "//go:build tools\n\npackage tools",
				"server/_draft.go":     "not Go",
			},
			want: []string{"//go:build !js\n\npackage own", "!list_payments.go"},
		},
		"external test only":   {files: map[string]string{"server/a_test.go": "package own_test"}, want: []string{"package own\n"}},
		"generated directory":  {dir: "api", want: []string{"in CreatePaymentInput) (*Payment, error)"}},
		"named like an import": {pkg: "runtime", dir: "My-Server", want: []string{"runtimeapi.API", "package myserver"}},
		"named like a local":   {pkg: "guard", dir: "a/type", want: []string{"guardapi.Routes", "package server"}},
		"named like a builtin": {pkg: "error", want: []string{"errorapi.Payment"}},
		"vendored":             {files: map[string]string{"vendor/modules.txt": ""}, want: []string{`Run "go mod vendor"`}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newStubsProject(t, module, "--spec", payments, "--package", cmp.Or(test.pkg, "api"))
			p.write(test.files)
			dir := cmp.Or(test.dir, "server")
			checkFragments(t, p.stubs(dir, "--all", "createPayment"), test.want...)
			checkFragments(t, p.stubs(dir, "--all"), "Every operation already has a method.")
		})
	}
	vetAndTest(t, module)
}

func TestStubsForAwkwardOperations(t *testing.T) {
	t.Parallel()
	spec := "openapi: 3.0.3\ninfo: {title: Names, version: '1'}\npaths:\n"
	ids := strings.Fields("API server serverTest mount handleMount handler runTest listWindows buildArm64 aux getURL getUrl geturl readByte 列出 getConfig")
	for i, id := range append(ids, strings.Repeat("long", 80)) {
		spec += fmt.Sprintf(`  /p%d:
    post:
      operationId: %s
      summary: "+build ignore */ generated.X {{.}}\n//go:embed x"
      responses: {'200': {description: ok, content: {application/json: {schema: %s}}}}
`, i, id, []string{"{type: object, properties: {url: {type: string, nullable: true}}}", "{}", "{type: array, items: {type: string, nullable: true}}"}[i%3])
	}
	module := newStubsModule(t)
	file := filepath.Join(module, "names.yaml")
	writeFile(t, file, spec)
	for _, router := range []string{"echo", "http"} {
		t.Run(router, func(t *testing.T) {
			p := newStubsProject(t, module, "--spec", file, "--router", router)
			checkFragments(t, p.stubs("server", "--all"),
				"/run_test_handler.go", "/list_windows_handler.go", "/build_arm64_handler.go", "/aux_handler.go", "/get_url2.go", "/server2.go",
				"API: s.HandleAPI,", "NotImplemented(api.OperationGetConfig)", "*/ generated.X {{.}}", "!//go:build",
				"Takes no idempotency key, so a retry runs it again.")
			checkFragments(t, p.stubs("server", "--all"), "Every operation already has a method.")
			p.wireAll()
		})
	}
	vetAndTest(t, module)
}

func TestStubsErrorsWriteNothing(t *testing.T) {
	t.Parallel()
	module := newStubsModule(t)
	for name, test := range map[string]struct{ settings, args, file, text, want string }{
		"misspelled":      {args: "listPayments craetePayment", want: `no operation "craetePayment"; did you mean "createPayment"?`},
		"abbreviated":     {args: "List", want: `did you mean "listPayments"?`},
		"commas":          {args: "listPayments,createPayment", want: "separate operations with spaces"},
		"not generated":   {settings: "--only listPayments", args: "createPayment", want: "not listed under --only"},
		"no operation":    {want: "or use --all"},
		"no directory":    {args: "--all --dir=", want: "--dir: missing"},
		"no handlers":     {settings: "--router none", args: "--all", want: "--router is none"},
		"stale":           {args: "--all --router http", want: `stale; first run "gen generate"`},
		"generated main":  {settings: "--package main", args: "--all", want: "cannot be imported"},
		"syntax error":    {args: "--all", file: "server/a.go", text: "package a\nfunc {", want: "a.go:2:"},
		"empty file":      {args: "--all", file: "server/a.go", want: "a.go:1:"},
		"not a directory": {args: "--all", file: "server", want: "--dir: "},
		"internal":        {settings: "--out $DIR/a/internal/api", args: "--all", want: "cannot import the internal package"},
		"write fails":     {args: "--all --dir $DIR/new/" + strings.Repeat("x", 300), want: "write stubs: "},
	} {
		t.Run(name, func(t *testing.T) {
			split := func(line string) []string {
				args := strings.Fields(line)
				for i, arg := range args {
					args[i] = strings.ReplaceAll(arg, "$DIR", filepath.Join(module, filepath.Base(t.Name())))
				}
				return args
			}
			p := newStubsProject(t, module, split("--spec "+payments+" "+test.settings)...)
			if test.file != "" {
				writeFile(t, p.path(test.file), test.text)
			}
			before := p.snapshot()
			r := p.gen("stubs", split("--dir $DIR/server "+test.args)...)
			if r.code != exitError || !strings.Contains(r.stderr, test.want) {
				t.Errorf("gen stubs = %+v, want an error containing %q", r, test.want)
			}
			if !maps.Equal(before, p.snapshot()) {
				t.Error("the failed gen stubs run modified the project, want it unchanged")
			}
		})
	}
}

// TestStubsServeIceberg runs the emitted test and testdata/stubs on every router and model version.
func TestStubsServeIceberg(t *testing.T) {
	testkit.SkipIfShort(t, "compiles Iceberg's API three times")
	t.Parallel()
	module := newStubsModule(t)
	for _, router := range stubRouters {
		t.Run(router, func(t *testing.T) {
			p := newStubsProject(t, module, "--spec", icebergSpec, "--router", router)
			args := []string{"--all", "createNamespace", "loadNamespaceMetadata", "dropNamespace"}
			if router == "echo" {
				args = append(args, "getConfig")
			}
			checkFragments(t, p.stubs("server", args...),
				"409 AlreadyExistsException", "// LoadTable: s.LoadTable,", "The guard also calls", "func TestAPIAdvertisesKeys")
			p.addBehaviorTests("config_test.go", "keys_test.go")
		})
	}
	t.Run("without config", func(t *testing.T) {
		p := newStubsProject(t, module, "--spec", icebergSpec, "--router", "http", "--only", "createNamespace,dropNamespace")
		p.stubs("server", "createNamespace", "dropNamespace")
		p.addBehaviorTests("keys_test.go")
	})
	vetAndTest(t, module)
}

// addBehaviorTests copies tests from testdata/stubs, and lets them switch createNamespace on.
func (p *stubsProject) addBehaviorTests(names ...string) {
	const stub = "return nil, runtime.NotImplemented"
	p.write(map[string]string{
		"server/create_namespace.go": strings.Replace(readText(p.t, p.path("server/create_namespace.go")), stub,
			"if isImplemented() { return &api.CreateNamespaceResponse{Namespace: in.Body.Namespace}, nil }\n"+stub, 1),
		// A read-only caller shows whether the retry itself is authenticated, or only subrequests.
		"server/server_test.go": strings.Replace(readText(p.t, p.path("server/server_test.go")),
			"if !ok {", `if !ok || readOnly.Load() && r.Method != "GET" {`, 1),
		// The emitted tests would panic if they reached the method.
		"server/hook.go": "package server\nvar isImplemented func() bool",
	})
	for _, name := range names {
		writeFile(p.t, p.path("server/"+name), readText(p.t, "testdata/stubs/"+name))
	}
}

// TestStubsForGoldenCases rotates through the routers and model versions.
func TestStubsForGoldenCases(t *testing.T) {
	testkit.SkipIfShort(t, "links a test for each case")
	t.Parallel()
	specs, err := filepath.Glob("../../tests/golden/cases/*/openapi.*")
	if err != nil || len(specs) == 0 {
		t.Fatalf("no golden cases: %v", err)
	}
	module := newStubsModule(t)
	for i, spec := range specs {
		dir := filepath.Dir(spec)
		if _, err := os.Stat(filepath.Join(dir, "error.txt")); err == nil {
			continue
		}
		t.Run(filepath.Base(dir), func(t *testing.T) {
			settings := []string{"--spec", spec, "--router", stubRouters[i%3]}
			config := filepath.Join(dir, "onceberg.yaml")
			if _, err := os.Stat(config); err == nil {
				settings = append(settings, "--config", config)
			}
			p := newStubsProject(t, module, settings...)
			p.stubs("server", "--all")
			p.wireAll()
		})
	}
	vetAndTest(t, module)
}
