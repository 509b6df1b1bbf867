// Package imports lists package dependencies, and names the large libraries that onceberg must not
// pull into an application.
package imports

import (
	"os/exec"
	"strings"
	"testing"
)

// Module is the path of the root module.
const Module = "github.com/onceberg/onceberg"

// Groups of third-party packages. Each path also covers its subpackages.
var (
	// OptionalClouds are linked only with the gcs and azure build tags.
	OptionalClouds = []string{"cloud.google.com/go/storage", "github.com/Azure", "github.com/AzureAD"}
	Clouds         = append([]string{"gocloud.dev", "github.com/aws"}, OptionalClouds...)
	Iceberg        = []string{"github.com/apache/iceberg-go", "github.com/apache/arrow-go", "google.golang.org/grpc"}
	Generators     = []string{"github.com/oapi-codegen/oapi-codegen", "github.com/getkin/kin-openapi"}
)

// Includes reports whether the import path child is parent or one of its subpackages.
func Includes(parent, child string) bool { return strings.HasPrefix(child+"/", parent+"/") }

// All returns the given packages and their transitive dependencies.
func All(t *testing.T, dir string, packages ...string) []string {
	t.Helper()
	return GoList(t, dir, append([]string{"-deps"}, packages...)...)
}

// GoList runs go list in dir and splits its output at white space. Unless dir is ".", go.work is
// ignored, because an application's module wouldn't have one.
func GoList(t *testing.T, dir string, args ...string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
	cmd.Dir = dir
	if dir != "." {
		cmd.Env = append(cmd.Environ(), "GOWORK=off")
	}
	var problems strings.Builder
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &problems)
	}
	return strings.Fields(string(out))
}
