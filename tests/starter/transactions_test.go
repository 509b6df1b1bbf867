package starter

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// The catalog suite includes mutations that write nothing, such as staged creations and commits
// without updates.
func TestExamplesUseTheirTransactions(t *testing.T) {
	testkit.SkipIfShort(t, "runs the catalog suite on two servers")
	t.Parallel()
	var options conformance.Options
	isVariant := regexp.MustCompile(`^(v\d|values|sequence)-|^sample`)
	for _, c := range conformance.CatalogCases() {
		if !isVariant.MatchString(c.ID) {
			options.Only = append(options.Only, c.Operation+"/"+c.ID)
		}
	}
	environment := append(os.Environ(), "CATALOG_DSN=", "APP_SECRET=only for tests", "APP_DSN="+testdb.NewPostgres(t).Database(t))
	for _, example := range []string{"catalog", "app"} {
		t.Run(example, func(t *testing.T) {
			program := testproc.Build(t, root, "./examples/"+example)
			command := func(args ...string) *exec.Cmd {
				cmd := exec.Command(program, args...)
				cmd.Env = environment
				return cmd
			}
			url, server := testproc.Serve(t, command("-listen", "127.0.0.1:0", "-folder", t.TempDir()))
			target := conformance.Target{URL: url}
			if example == "app" {
				target.URL += "/api"
				target.Token = strings.TrimSpace(testproc.Output(t, command("-token-for", "ana")))
			}
			conformance.TestCatalog(t, target, options)
			testproc.CheckUsesTransactions(t, server)
		})
	}
}
