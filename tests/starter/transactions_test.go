package starter

import (
	"net/http"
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
	environment := append(os.Environ(), "APP_SECRET=only for tests", "APP_DSN="+testdb.NewPostgres(t).Database(t))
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
			checkNamespaceProperties(t, target)
			testproc.CheckUsesTransactions(t, server)
		})
	}
}

// checkNamespaceProperties covers the inputs that the catalog suite doesn't send.
func checkNamespaceProperties(t *testing.T, target conformance.Target) {
	for _, step := range []struct {
		method, path, body string
		status             int
		want               string
	}{
		{http.MethodPost, "", `{"namespace":["n"],"properties":{"a":"\\u0000","b":""}}`, 200, ""},
		{http.MethodPost, "/n/properties", `{"updates":{"\\u0000":"\\\\u0000'"}}`, 200, ""},
		{http.MethodGet, "/n", "", 200, `{"\\u0000":"\\\\u0000'","a":"\\u0000","b":""`},
		{http.MethodPost, "/n/properties", `{"removals":["b","a","c","a","c"]}`, 200, `"missing":["c"],"removed":["b","a"]`},
		{http.MethodPost, "/n/properties", `{"updates":{"a":"\u0000"}}`, 400, "NUL"},
		{http.MethodPost, "", `{"namespace":["m"],"properties":{"\u0000":""}}`, 400, "NUL"},
	} {
		got, err := sendAs(t.Context(), target.Token, step.method, target.URL+"/v1/namespaces"+step.path, "", step.body)
		if err != nil || got.status != step.status || !strings.Contains(got.body, step.want) {
			t.Errorf("%s %s %s returned %+v, %v, want %d containing %s", step.method, step.path, step.body, got, err, step.status, step.want)
		}
	}
}
