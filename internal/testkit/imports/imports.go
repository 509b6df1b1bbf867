// Package imports lists the dependencies of packages, and names the large libraries that an application must not get from onceberg.
package imports

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Module is the path of the root module.
const Module = "github.com/onceberg/onceberg"

// Groups of packages of other modules. Each name includes the packages below it.
var (
	// OptionalClouds need the build tags gcs and azure.
	OptionalClouds = []string{"cloud.google.com/go/storage", "github.com/Azure", "github.com/AzureAD"}
	Clouds         = append([]string{"gocloud.dev", "github.com/aws"}, OptionalClouds...)
	Iceberg        = []string{"github.com/apache/iceberg-go", "github.com/apache/arrow-go", "google.golang.org/grpc"}
	Generators     = []string{"github.com/oapi-codegen/oapi-codegen", "github.com/getkin/kin-openapi"}
)

// Includes reports whether the path child equals the path parent, or is below it.
func Includes(parent, child string) bool { return strings.HasPrefix(child+"/", parent+"/") }

// All returns the packages and all their direct and indirect dependencies.
func All(t *testing.T, dir string, packages ...string) []string {
	t.Helper()
	return GoList(t, dir, append([]string{"-deps"}, packages...)...)
}

// GoList runs go list in a folder, and returns the words of its output. Except in the folder ".", it
// ignores go.work, because the module of an application has no such file.
func GoList(t *testing.T, dir string, args ...string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
	cmd.Dir = dir
	if dir != "." {
		cmd.Env = append(os.Environ(), "GOWORK=off")
	}
	var problems strings.Builder
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &problems)
	}
	return strings.Fields(string(out))
}
