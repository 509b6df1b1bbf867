//go:build interop

package interop

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/tests/internal/pyenv"
	"github.com/onceberg/onceberg/cmd/server/tests/interop/report"
)

// preparePython returns the interpreter of a Python environment with the packages of a requirements file.
func preparePython(requirements string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), prepareTimeout)
	defer cancel()
	return pyenv.Prepare(ctx, requirements)
}

// pyiceberg returns a function that runs the tests with PyIceberg. The argument of pytest selects tests.
func pyiceberg(argument string) func(context.Context, *testing.T, run) ([]report.Test, error) {
	return pytest("python", "python/requirements.txt", argument)
}

// pytest returns a function that runs the Python tests in a folder. The argument of pytest selects tests.
func pytest(folder, requirements, argument string) func(context.Context, *testing.T, run) ([]report.Test, error) {
	return func(ctx context.Context, _ *testing.T, r run) ([]report.Test, error) {
		python, err := preparePython(requirements)
		if err != nil {
			return nil, err
		}
		file := filepath.Join(r.dir, "pytest.xml")
		cmd := command(ctx, folder, python, "-m", "pytest", "-v", "--tb=short", "-p", "no:cacheprovider", "--junitxml="+file, argument)
		cmd.Env = append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1",
			"ONCEBERG_TEST_URL="+r.server.url, "ONCEBERG_TEST_WAREHOUSE="+warehouse)
		cmd.Env = append(cmd.Env, r.env...)
		return readJUnit(file, runToFile(cmd, filepath.Join(r.dir, "output.log")))
	}
}
