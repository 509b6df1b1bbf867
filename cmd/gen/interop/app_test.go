//go:build interop

package interop_test

import (
	"context"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// TestApp uses the catalog of examples/app with PyIceberg and Java, below its base path and with its tokens.
func TestApp(t *testing.T) {
	binary := testproc.Build(t, interop.Root, "./examples/app")
	const secret = "APP_SECRET=only for tests"
	signer := interop.Command(t.Context(), interop.Root, binary, "-token-for", "alice")
	signer.Env = append(signer.Environ(), secret)
	token := strings.TrimSpace(testproc.Output(t, signer))
	app := interop.Subject{Name: "app", Dots: true, Start: func(t *testing.T, _ interop.Run) interop.Server {
		cmd := interop.ServerCommand(t, binary, "-listen", "127.0.0.1:0", "-folder", t.TempDir())
		cmd.Env = append(cmd.Environ(), secret, "APP_DSN="+testdb.Postgres(t).Database(t))
		url, _ := testproc.Serve(t, cmd)
		return interop.Server{URL: url + "/api"}
	}}
	t.Run("pyiceberg", func(t *testing.T) {
		interop.RunSuite(t, app, interop.Suite{
			Name: "pyiceberg", AtLeast: 20, Env: []string{"PYICEBERG_CATALOG__INTEROP__TOKEN=" + token},
			Run: interop.PyIcebergTests("-k=not (login or planning or plans or purge or views or register)"),
		})
	})
	t.Run("java", func(t *testing.T) {
		interop.RunSuite(t, app, interop.Suite{Name: "java", AtLeast: 2, Run: func(ctx context.Context, t *testing.T, r interop.Run) ([]report.Test, error) {
			return interop.JUnit(ctx, t, r, map[string]string{"interop.alice-token": token}, interop.Selectors(interop.JavaPackage+"AppTest", nil)...)
		}})
	})
}
