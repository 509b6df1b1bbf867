//go:build interop

package interop

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop/report"
	"github.com/onceberg/onceberg/internal/testkit/pyenv"
)

// PreparePython installs a requirements file into a virtual environment and returns the path of its
// interpreter.
func PreparePython(requirements string) (string, error) {
	return prepare(strings.ReplaceAll(requirements, "/", "-"), func(ctx context.Context) (string, error) {
		return pyenv.Prepare(ctx, ClientPath(requirements))
	})
}

// PyIcebergTests returns a suite function that runs the PyIceberg tests selected by the given
// pytest argument.
func PyIcebergTests(argument string) func(context.Context, *testing.T, Run) ([]report.Test, error) {
	return Pytest("python", "python/requirements.txt", argument)
}

// Pytest returns a suite function that runs pytest in a subdirectory of tests/clients. argument
// selects the tests.
func Pytest(dir, requirements, argument string) func(context.Context, *testing.T, Run) ([]report.Test, error) {
	return func(ctx context.Context, _ *testing.T, r Run) ([]report.Test, error) {
		python, err := PreparePython(requirements)
		if err != nil {
			return nil, err
		}
		file := filepath.Join(r.Dir, "pytest.xml")
		cmd := Command(ctx, ClientPath(dir), python, "-m", "pytest", "-v", "--tb=short", "-p", "no:cacheprovider", "--junitxml="+file, argument)
		cmd.Env = append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1",
			"ONCEBERG_TEST_URL="+r.Server.URL, "ONCEBERG_TEST_WAREHOUSE="+Warehouse)
		cmd.Env = append(cmd.Env, r.Env...)
		return readJUnit(file, RunToFile(cmd, filepath.Join(r.Dir, "output.log")))
	}
}
