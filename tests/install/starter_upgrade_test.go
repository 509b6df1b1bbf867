//go:build install

package install

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// TestStarterUpgrade follows docs/upgrade.md with the servers that "gen init" of earlier releases has written.
func TestStarterUpgrade(t *testing.T) {
	gen := testproc.Build(t, "../..", "./cmd/gen")
	page, err := os.ReadFile("../../docs/upgrade.md")
	if err != nil {
		t.Fatal(err)
	}
	steps := regexp.MustCompile("(?s)### If gen init of 0.4 to 0.6.*?```sh\n(.*?)```").FindSubmatch(page)
	if steps == nil {
		t.Fatal("the page has no steps")
	}
	for release, commit := range map[string]string{"0.4": "86d6441", "0.5": "53398fde", "0.6": "b254ba2e"} {
		t.Run(release, func(t *testing.T) {
			folder := t.TempDir()
			t.Setenv("TEAM", folder)
			t.Setenv("GEN", gen)
			t.Setenv("CLONE", run(t, "../..", "pwd"))
			t.Setenv("GOWORK", "off")
			run(t, folder, "go mod init acme/lake")
			run(t, "../..", `"$GEN" init --generate --dir "$TEAM"; rm "$TEAM/catalog/generate.go"
				for file in $(git ls-tree --name-only `+commit+` examples/catalog/ | grep -e '\.go$' -e README); do
					git show `+commit+`:$file | sed 's#`+module+`/examples/catalog/internal/catalog#acme/lake/catalog#' > "$TEAM/$(basename $file)"
				done`)
			// The team's changes are in a file that the upgrade merges, and in one that it deletes. The server of 0.6 has no file to delete.
			hasDeletedFile := run(t, folder, "find . -name pages.go") != ""
			run(t, folder, `git init -q; git add -A; `+commitAll+`
				for file in namespaces.go $(find . -name pages.go); do printf '// The team has changed this file.\n\n' | cat - $file > next; mv next $file; done; `+commitAll)
			createTable := func(name, location string) string {
				run(t, folder, "go mod tidy; go build -ldflags=-s -o server .")
				url, server := testproc.Serve(t, shell(t, folder, "exec ./server -listen 127.0.0.1:0"))
				defer server.Stop(syscall.SIGTERM)
				return run(t, folder, `post() { curl -s -o /dev/null -w '%{http_code} ' -H 'Content-Type: application/json' "`+url+`/v1/namespaces$1" -d "$2"; }
					post '' '{"namespace":["sales"]}'
					post /sales/tables '{"name":"`+name+`","location":"`+location+`","schema":{"type":"struct","fields":[]}}'
					curl -s -o /dev/null -w '%{http_code}' "`+url+`/v1/namespaces/sales/tables/old"`)
			}
			if got := createTable("old", filepath.Join(folder, "data/old")); got != "200 200 200" {
				t.Fatalf("the old server has responded with %s", got)
			}
			// A gen from "go build" finds the library only if it runs in the clone.
			printed := run(t, folder, `gen() { (project=$PWD; cd "$CLONE"; "$GEN" "$@" --dir "$project"); }`+"\n"+string(steps[1])+
				`test ! -e "$new"; go vet .; mkdir outside; ln -s "$PWD/outside" data/link`)
			if strings.Contains(printed, "+// The team has changed") != hasDeletedFile || strings.Contains(printed, "conflicts") {
				t.Errorf("want the change of the deleted file, and no conflict:\n%s", printed)
			}
			run(t, folder, `grep -q 'The team has changed' namespaces.go; grep -q healthz README.md; ! grep pages.go README.md`)
			if got := createTable("new", filepath.Join(folder, "data/link/t")); got != "409 400 200" {
				t.Errorf("the namespace, a table behind the link, and the load of the old table have got %s", got)
			}
		})
	}
}
