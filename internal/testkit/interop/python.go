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

// PreparePython returns the interpreter of a Python environment with the packages of a requirements file.
func PreparePython(requirements string) (string, error) {
	return prepare(strings.ReplaceAll(requirements, "/", "-"), func(ctx context.Context) (string, error) {
		return pyenv.Prepare(ctx, ClientPath(requirements))
	})
}

// PyIcebergTests returns a function that runs the tests with PyIceberg. The argument of pytest selects tests.
func PyIcebergTests(argument string) func(context.Context, *testing.T, Run) ([]report.Test, error) {
	return Pytest("python", "python/requirements.txt", argument)
}

// Pytest returns a function that runs the Python tests in a folder of tests/clients. The argument of pytest selects tests.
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
