package starter

import (
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

func TestHeavyStarterNamesItsDatabase(t *testing.T) {
	t.Parallel()
	binary, data := testproc.Build(t, root, "./examples/catalog"), t.TempDir()
	postgres, err := url.Parse(testdb.NewPostgres(t).Database(t))
	if err != nil {
		t.Fatal(err)
	}
	password, hasPassword := postgres.User.Password()
	if !hasPassword {
		password = "unused-secret"
	}
	postgres.User = url.UserPassword(postgres.User.Username(), password)

	for dsn, want := range map[string]string{
		"":                "Using database sqlite:" + filepath.Join(data, "catalog.db") + "\n",
		postgres.String(): ":xxxxx@" + postgres.Host + postgres.Path,
	} {
		cmd := starterCommand(binary, data)
		cmd.Env = append(cmd.Environ(), "CATALOG_DSN="+dsn)
		_, process := testproc.Serve(t, cmd)
		if err := process.Kill(); err != nil { // also waits for the rest of the log
			t.Fatal(err)
		}
		if logged := process.Log.String(); !strings.Contains(logged, want) {
			t.Errorf("want %q in the log, got:\n%s", want, logged)
		}
	}
}
