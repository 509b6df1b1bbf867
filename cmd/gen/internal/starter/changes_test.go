package starter

import (
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
)

func TestChangesListDirectRequirementsAndTools(t *testing.T) {
	t.Parallel()
	const text = `module app
tool (
	example.com/linter
	example.com/tool/cmd/generate
)
require (
	example.com/direct VERSION
	example.com/linter VERSION // indirect
	example.com/too VERSION // indirect
	example.com/tool VERSION // indirect
)
`
	parse := func(version string) *modfile.File {
		file, err := modfile.Parse("go.mod", []byte(strings.ReplaceAll(text, "VERSION", version)), nil)
		if err != nil {
			t.Fatal(err)
		}
		return file
	}
	const want = `
Changed these requirements in go.mod:
  example.com/direct v1.0.0 -> v1.1.0
  example.com/linter v1.0.0 -> v1.1.0
  example.com/tool v1.0.0 -> v1.1.0
`
	if got := describeRequirements("go.mod", parse("v1.0.0"), parse("v1.1.0")); got != want {
		t.Errorf("got:%s\nwant:%s", got, want)
	}
}
