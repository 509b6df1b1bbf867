//go:build interop

package interop_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
)

// icebergGo returns a function that runs package gocatalog's tests. which is a go test flag that
// selects among them.
func icebergGo(which string) func(context.Context, *testing.T, interop.Run) ([]report.Test, error) {
	return func(ctx context.Context, _ *testing.T, r interop.Run) ([]report.Test, error) {
		output := filepath.Join(r.Dir, "output.log")
		cmd := interop.Command(ctx, interop.Root, "go", "test", "-tags", "interop", "-vet=off", "-count=1", "-json", which, "./cmd/server/tests/interop/gocatalog")
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		cmd.Env = append(os.Environ(), "ONCEBERG_TEST_URL="+r.Server.URL, "ONCEBERG_TEST_WAREHOUSE="+interop.Warehouse,
			"ONCEBERG_TEST_ADVERTISE="+r.Subject.Advertise)
		cmd.Env = append(cmd.Env, r.Env...)
		exitErr := interop.RunToFile(cmd, output)
		f, err := os.Open(output)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		tests, err := report.GoTest(f)
		if err != nil {
			return nil, fmt.Errorf("%w\n%s", err, stderr.String())
		}
		return tests, interop.ErrorWithoutFailure(tests, exitErr)
	}
}
