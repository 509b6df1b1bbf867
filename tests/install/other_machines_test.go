//go:build install && platforms

package install

import (
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// newProject returns the folder of a server from "gen init".
func newProject(t *testing.T) (folder string) {
	t.Helper()
	folder = t.TempDir()
	t.Setenv("GEN", testproc.Build(t, "../..", "./cmd/gen"))
	t.Setenv("TEAM", folder)
	t.Setenv("CLONE", run(t, "../..", "pwd"))
	t.Setenv("GOWORK", "off")
	run(t, "../..", `"$GEN" init --dir "$TEAM"`)
	return folder
}

// TestCheckoutWithCRLF clones a project as Git does on Windows by default.
func TestCheckoutWithCRLF(t *testing.T) {
	run(t, newProject(t), `"$GEN" vendor "$CLONE"; git init -q; git add -A; `+commitAll+`
		git clone -q -c core.autocrlf=true . windows; cd windows
		grep -q $'\r' catalog/server.gen.go onceberg.yaml; grep -qv $'\r' third_party/onceberg/templates/server.tmpl
		go tool gen check; go generate; git diff --exit-code
		echo '// changed' >> catalog/server.gen.go; if go tool gen check; then exit 1; fi`)
}

// TestNewestDependencies updates all modules of a project, as update bots do. It does what "go get -u" does, except
// that it looks for no newer version of onceberg, which may not be published.
func TestNewestDependencies(t *testing.T) {
	const adapters = module + "/runtime/echov4 " + module + "/runtime/echov5 " + module + "/tests/mount"
	t.Log(run(t, newProject(t), `echo 'package main; import _ "github.com/labstack/echo/v5"' > echo5.go; go mod tidy
		go get $(go mod edit -json | jq -r '.Require[].Path | select(. != "`+module+`") + "@upgrade"')
		go mod tidy; go generate; go test -vet=off -short ./... >&2
		# These tests fail if Echo has changed the private fields that the adapters use.
		go test -mod=mod -vet=off `+adapters+` >&2
		go list -m github.com/labstack/echo/v{4,5} github.com/{uptrace/bun,jackc/pgx/v5,getkin/kin-openapi,oapi-codegen/oapi-codegen/v2}`))
}
