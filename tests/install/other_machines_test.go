//go:build install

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

// TestNewestDependencies updates all modules of a project, as the update bots of teams do.
func TestNewestDependencies(t *testing.T) {
	t.Log(run(t, newProject(t), `go get -u -t ./... tool; go mod tidy; go generate; go test -vet=off -short ./... >&2
		go list -m github.com/labstack/echo/v4 github.com/uptrace/bun github.com/jackc/pgx/v5 github.com/getkin/kin-openapi github.com/oapi-codegen/oapi-codegen/v2
		# These tests fail if Echo has changed the private fields that the adapters use.
		go get -u -t `+module+`/runtime/echov4 `+module+`/runtime/echov5 `+module+`/tests/mount
		go test -vet=off `+module+`/runtime/echov4 `+module+`/runtime/echov5 `+module+`/tests/mount >&2
		go list -m github.com/labstack/echo/v5`))
}
