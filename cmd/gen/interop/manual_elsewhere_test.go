//go:build interop

package interop_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// This file runs the commands in the files that docs/tasks/deploy.md tells a reader to save or copy.

// buildElsewhere pushes the project, then runs its workflows and Dockerfile in fresh clones.
func (r *reader) buildElsewhere() {
	r.t.Log("the workflows and the Dockerfile")
	r.Save(".github/workflows/spec.yaml", readFile(r.t, filepath.Join(interop.Root, "examples", "workflows", "spec.yaml")))
	origin := r.push()
	r.checkWorkflows(origin)
	r.checkDockerfile(origin)
}

// push commits the project to a new bare repository and returns its directory.
func (r *reader) push() (origin string) {
	origin = r.t.TempDir()
	runShell(r.t, r.Folder, `git init -q -b main; git add -A
		git -c user.name=reader -c user.email=reader@example.com commit -qm "Add the server"
		git init -q --bare -b main "$1"; git push -q "$1" main`, origin)
	return origin
}

// checkOut clones a branch and checks that its build depends on neither the onceberg clone nor the
// reader's directory.
func (r *reader) checkOut(origin, branch string) (dir string) {
	dir = testproc.StableDir(r.t)
	runShell(r.t, dir, `git clone -q -b "$2" "$1" .; test ! -e tokens.json
		test "$(go list -m -f '{{.Dir}}' github.com/onceberg/onceberg)" -ef third_party/onceberg`, origin, branch)
	return dir
}

// checkWorkflows runs the push workflow, and then the spec workflow on three simulated days: before
// a spec update, after it, and while the pull request is open.
func (r *reader) checkWorkflows(origin string) {
	t, checkout := r.t, r.checkOut(origin, "main")
	r.runWorkflow(checkout, "test.yaml", "")

	spec := readFile(t, filepath.Join(checkout, "rest-catalog-open-api.yaml"))
	updated := strings.Replace(spec, "\npaths:\n", "\npaths:\n  /v1/ping: {get: {operationId: ping, responses: {\"204\": {description: Up.}}}}\n", 1)
	var branch string
	for day, text := range []string{spec, updated, updated} {
		upstream := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) }))
		t.Cleanup(upstream.Close)
		runShell(t, checkout, "git switch -q main; git for-each-ref --format='delete %(refname)' 'refs/heads/spec-*' | git update-ref --stdin")
		diff := r.runWorkflow(checkout, "spec.yaml", upstream.URL)
		branch = testproc.Output(t, exec.Command("git", "-C", origin, "branch", "--list", "spec-*", "--format=%(refname:short)"))
		if isUpdated := day > 0; (branch != "") != isUpdated || strings.Count(branch, "\n") > 1 || (diff != "") != (day == 1) {
			t.Fatalf("after day %d, the repository has the branches %q, and the new pull request is %q", day, branch, diff)
		}
		if day == 1 && !strings.Contains(diff, "added    operations.ping") {
			t.Errorf("the pull request does not name the new operation:\n%s", diff)
		}
	}
	runShell(t, r.checkOut(origin, strings.TrimSpace(branch)), "go tool gen check; grep -q OperationPing catalog/*.gen.go")
}

// createPullRequest matches the only command of the workflows that needs GitHub.
var createPullRequest = regexp.MustCompile(`gh pr create .* --body-file (.*)`)

// runWorkflow runs a GitHub workflow's commands with specURL in place of Apache's URL. Instead of
// opening a pull request, it returns the body that one would have.
func (r *reader) runWorkflow(checkout, name, specURL string) (pullRequest string) {
	var workflow struct {
		Jobs map[string]struct{ Steps []struct{ Run string } }
	}
	if err := yaml.Unmarshal([]byte(readFile(r.t, filepath.Join(checkout, ".github", "workflows", name))), &workflow); err != nil {
		r.t.Fatal(err)
	}
	var commands string
	for _, job := range workflow.Jobs {
		for _, step := range job.Steps {
			commands += step.Run + "\n"
		}
	}
	if !strings.Contains(commands, "go tool gen") {
		r.t.Fatalf("%s does not run the generator:\n%s", name, commands)
	}
	body := filepath.Join(r.t.TempDir(), "body")
	writeFile(r.t, body, "")
	commands = createPullRequest.ReplaceAllString(commands, `cp $1 "$$3"`)
	runShell(r.t, checkout, `export RUNNER_TEMP="$1" SPEC="$2"`+"\n"+commands, r.t.TempDir(), specURL, body)
	return readFile(r.t, body)
}

// checkDockerfile runs the Dockerfile's instructions without Docker, using an empty directory as
// each stage's root. It then starts the entry point in the project directory, like the page's
// "docker run".
func (r *reader) checkDockerfile(origin string) {
	t, checkout := r.t, r.checkOut(origin, "main")
	runShell(t, checkout, "mkdir -p server") // the package that docs/library/handlers.md creates
	var root, workdir string
	var entrypoint []string
	stages := map[string]string{}
	for line := range strings.Lines(readFile(t, filepath.Join(checkout, "Dockerfile"))) {
		instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch args := strings.Fields(rest); instruction {
		case "":
		case "FROM":
			root, workdir = testproc.StableDir(t), "/"
			stages[args[len(args)-1]] = root
		case "WORKDIR":
			workdir = rest
		case "COPY":
			source, target := checkout, args[len(args)-1]
			if stage, found := strings.CutPrefix(args[0], "--from="); found {
				source, args = stages[stage], args[1:]
			}
			if !path.IsAbs(target) {
				target = workdir + "/" + target
			}
			dir, _ := path.Split(target)
			runShell(t, source, fmt.Sprintf(`mkdir -p "$1"; cp -R ./%s "$2"`, strings.Join(args[:len(args)-1], " ./")), root+dir, root+target)
		case "RUN":
			runShell(t, root+workdir, rest)
		case "ENTRYPOINT":
			if err := json.Unmarshal([]byte(rest), &entrypoint); err != nil {
				t.Fatal(err)
			}
		default:
			t.Fatalf("the test cannot perform: %s", line)
		}
	}
	if len(entrypoint) == 0 {
		t.Fatal("the Dockerfile has no entry point")
	}
	server := exec.Command(root+entrypoint[0], append(entrypoint[1:], "-listen", "127.0.0.1:0")...) // the last flag wins
	server.Dir = r.Folder
	url, _ := testproc.Serve(t, server)
	r.Run("curl -fsS " + url + "/readyz " + url + "/v1/namespaces -H 'Authorization: Bearer alice-new-token'")
	r.CheckOutput("ok\n" + `{"namespaces":[]...` + "\n")
}
