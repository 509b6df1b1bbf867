//go:build install

package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const module = "github.com/onceberg/onceberg"

const commitAll = "git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qam change"

// shell returns a command that runs a script in dir, stopping at the first failure.
func shell(t *testing.T, dir, script string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), "bash", "-eo", "pipefail", "-c", script)
	cmd.Dir = dir
	return cmd
}

func run(t *testing.T, dir, script string) string {
	t.Helper()
	return strings.TrimSpace(testproc.Output(t, shell(t, dir, script)))
}

// publish clones the latest commit as the main branch, and points the go command at the clone
// instead of the public repository.
func publish(t *testing.T) (clone string) {
	clone = t.TempDir()
	t.Setenv("CLONE", clone)
	run(t, "../..", `git clone -q --shared . "$CLONE"; cd "$CLONE"; git checkout -qB main`)
	// For a pull request, pin the library version as main will after the merge.
	run(t, clone, `scripts/library-version check || { scripts/library-version pin; `+commitAll+`; }`)
	for name, value := range map[string]string{
		"GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": "url.file://" + clone + ".insteadOf", "GIT_CONFIG_VALUE_0": "https://" + module,
		"GIT_ALLOW_PROTOCOL": "file", "GOPRIVATE": module, "GOSUMDB": "off", "CGO_ENABLED": "0", "GOMODCACHE": newModuleCache(t),
		"GOPROXY": run(t, ".", `echo "file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"`),
		"GOFLAGS": os.Getenv("GOFLAGS") + " -modcacherw -ldflags=-s -trimpath", // -trimpath lets all runs share the build cache
	} {
		t.Setenv(name, value)
	}
	return clone
}

// newModuleCache returns a module cache with no version of onceberg in it, which also keeps this
// run's versions out of the user's cache. All other modules are linked from the user's cache,
// because unpacking them takes a minute.
func newModuleCache(t *testing.T) string {
	dir := t.TempDir()
	run(t, dir, `shopt -s nullglob; shared=$(go env GOMODCACHE)
		mkdir -p {.,cache/download}/github.com/onceberg
		for parent in {.,cache/download}{,/github.com}; do
			for entry in "$shared/$parent"/*; do [ -e "$parent/${entry##*/}" ] || ln -s "$entry" "$parent"; done
		done`)
	return dir
}

// tagRelease tags both modules as CONTRIBUTING.md describes, with a version above any real one.
func tagRelease(t *testing.T, clone string) {
	const tag = "git -c tag.gpgsign=false tag "
	run(t, clone, tag+"v1.999.0; scripts/library-version pin; "+commitAll+"; "+tag+"cmd/server/v1.999.0")
}

func TestInstall(t *testing.T) {
	clone := publish(t)
	tagRelease(t, clone)
	version := run(t, clone, "scripts/library-version print")
	t.Run("make install", func(t *testing.T) { installFromClone(t, clone) })
	t.Run("go install @latest", func(t *testing.T) { exerciseCommands(t, goInstall(t, clone, "latest"), " v1.999.0") })
	t.Run("archive", func(t *testing.T) {
		run(t, clone, `TARGETS=$(go env GOOS)/$(go env GOARCH) make dist; cd dist; shasum -a 256 --check SHA256SUMS; tar -xzf onceberg_*.tar.gz`)
		dist := filepath.Join(clone, "dist")
		exerciseCommands(t, dist, version)
		checkLicenses(t, dist, "LICENSES.txt", "gen", "conform", "proxy", "server")
		bare := run(t, dist, `echo "conform_$(go env GOOS)_$(go env GOARCH)"`)
		checkLicenses(t, dist, bare+".LICENSES.txt", bare)
	})
	t.Run("older dependencies", keepVersions)
	t.Run("upgrade", func(t *testing.T) {
		upgrade := run(t, clone, `cat docs/upgrade.md CONTRIBUTING.md | grep -o 'go get [a-z./]*@latest' | sort -u`)
		earlier := run(t, clone, "git rev-parse v1.999.0~")
		got := run(t, t.TempDir(), "go mod init example.com/team; go get "+module+"@"+earlier+"; "+upgrade+"; go list -m "+module)
		if want := module + " v1.999.0"; got != want {
			t.Errorf("after %q, the project uses %s, want %s", upgrade, got, want)
		}
	})
	t.Run("replaced modules", func(t *testing.T) {
		dir := t.TempDir()
		run(t, dir, "go mod init example.com/team; go get "+module+"/cmd/gen@v1.999.0 "+module+"/cmd/server@v1.999.0; "+
			`go mod edit -replace "`+module+`=$CLONE" -replace "`+module+`/cmd/server=$CLONE/cmd/server"`)
		for _, program := range []string{"gen", "server"} {
			if got := run(t, dir, "go run "+module+"/cmd/"+program+" --version"); !strings.Contains(got, "(devel)") {
				t.Errorf("%s --version printed %q, want (devel) for the clone that it runs", program, got)
			}
		}
	})
	t.Run("clone of a tag", func(t *testing.T) {
		got := run(t, t.TempDir(), `git clone -q --single-branch --branch cmd/server/v1.999.0 "$CLONE" .; scripts/library-version print`)
		if got != version {
			t.Errorf("the library's version is %s, want %s", got, version)
		}
	})
	// This comes last, because it moves main past the tags.
	t.Run("go install @main", func(t *testing.T) {
		commit := run(t, clone, commitAll+" --allow-empty; git rev-parse HEAD")
		exerciseCommands(t, goInstall(t, clone, "main"), "-"+commit[:12])
	})
}

// goInstall runs the documented "go install" commands with the given version query, and returns the
// directory of the binaries.
func goInstall(t *testing.T, clone, query string) (bin string) {
	bin = t.TempDir()
	t.Setenv("GOBIN", bin)
	// The commands are in CONTRIBUTING.md until the first release is published.
	commands := run(t, clone, `cat docs/README.md CONTRIBUTING.md | grep -o '^go install [a-z./]*@' | sort -u`)
	for command := range strings.SplitSeq(commands, "\n") {
		run(t, bin, command+query)
	}
	return bin
}

// installFromClone checks that a gen built by "make install" finds its clone from any directory.
func installFromClone(t *testing.T, clone string) {
	bin, project := t.TempDir(), t.TempDir()
	t.Setenv("GOBIN", bin)
	if printed := run(t, clone, "make install"); !strings.Contains(printed, `export PATH="`+bin+":") {
		t.Errorf("make install does not explain how to add the binaries to PATH:\n%s", printed)
	}
	run(t, clone, "make install") // reinstalling replaces the binaries
	run(t, bin, "for program in gen conform proxy server; do ./$program --version; done")
	if got := run(t, project, `"$GOBIN/gen" init >&2; go list -m -f '{{.Dir}}' `+module); got != clone {
		t.Errorf("the new server uses the library in %s, and not in %s", got, clone)
	}
	printed := run(t, t.TempDir(), `mv "$CLONE" "$CLONE-moved"; trap 'mv "$CLONE-moved" "$CLONE"' EXIT; ! "$GOBIN/gen" init 2>&1; ls`)
	if !strings.Contains(printed, clone+", which is no longer there") || strings.Contains(printed, "go.mod") {
		t.Errorf("gen init after moving the clone printed %s, want an error that names the clone and no go.mod", printed)
	}
}

// Many Go users already have a binary named gen or server.
func TestInstallKeepsUnrelatedBinaries(t *testing.T) {
	for name, test := range map[string]struct{ program, create string }{
		"other module": {"server", `go mod init ` + module + `-tools; echo 'package main; func main() {}' >main.go; go build -o "$GOBIN/server"`},
		"script":       {"gen", `echo '#!/bin/sh' >"$GOBIN/gen"; chmod +x "$GOBIN/gen"`},
		"broken link":  {"proxy", `ln -s missing "$GOBIN/proxy"`},
	} {
		t.Run(name, func(t *testing.T) {
			bin := filepath.Join(t.TempDir(), "my programs")
			t.Setenv("GOBIN", bin)
			run(t, t.TempDir(), `mkdir "$GOBIN"; `+test.create)
			const describe = "ls -li; find . -type f -exec cksum {} +"
			before := run(t, bin, describe)
			printed := run(t, "../..", "! make install 2>&1")
			if !strings.Contains(printed, filepath.Join(bin, test.program)) || !strings.Contains(printed, "GOBIN=") {
				t.Errorf("make install does not name the conflicting file and suggest GOBIN:\n%s", printed)
			}
			if after := run(t, bin, describe); after != before {
				t.Errorf("make install changed the directory from\n%s\nto\n%s", before, after)
			}
		})
	}
}

// exerciseCommands has each binary in bin perform its main job.
func exerciseCommands(t *testing.T, bin, version string) {
	t.Setenv("BIN", bin)
	for _, program := range []string{"gen", "conform", "proxy", "server"} {
		if got := run(t, bin, "./"+program+" --version"); !strings.Contains(got, version) || strings.Contains(got, "devel") {
			t.Errorf("%s --version printed %q, want %s", program, got, version)
		}
	}
	project := t.TempDir()
	// "go run tool" runs the only tool in go.mod. "go tool gen" ignores build flags and would
	// recompile every dependency.
	if goMod := run(t, project, `"$BIN/gen" init >&2; go run tool check >&2; go build -o program .; cat go.mod`); strings.Contains(goMod, "replace") {
		t.Errorf("the new server needs a checkout:\n%s", goMod)
	}
	created, _ := testproc.Serve(t, shell(t, project, `exec ./program --listen 127.0.0.1:0`))
	server, _ := testproc.Serve(t, shell(t, t.TempDir(), `exec "$BIN/server" --listen 127.0.0.1:0 --idempotency.enabled`))
	proxy, _ := testproc.Serve(t, shell(t, bin, `exec ./proxy --listen 127.0.0.1:0 --catalog `+server))
	for _, url := range []string{created, server} {
		run(t, bin, "CONFORM_PAUSE=1ms ./conform --only 'updateTable/*' "+url)
	}
	run(t, bin, `curl -fsS -H 'Content-Type: application/json' -d '{"namespace":["a"]}' `+proxy+`/v1/namespaces; curl -fsS `+server+`/v1/namespaces/a`)
}

// keepVersions adds onceberg to a module with older versions of gRPC and the AWS SDK. These versions
// must not change.
func keepVersions(t *testing.T) {
	dir := t.TempDir()
	const program = `package main

import (
	_ "github.com/aws/aws-sdk-go-v2/aws"
	_ "google.golang.org/grpc/codes"

	_ "github.com/onceberg/onceberg/runtime"
	_ "github.com/onceberg/onceberg/store/sqlstore"
)

func main() {}
`
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(program), 0o600); err != nil {
		t.Fatal(err)
	}
	const versions = "github.com/aws/aws-sdk-go-v2 v1.30.0\ngoogle.golang.org/grpc v1.64.0"
	got := run(t, dir, `
		go mod init example.com/team
		go get github.com/aws/aws-sdk-go-v2@v1.30.0 google.golang.org/grpc@v1.64.0
		go get github.com/onceberg/onceberg/runtime@main github.com/onceberg/onceberg/store/sqlstore@main
		go get -tool github.com/onceberg/onceberg/cmd/gen@main
		go mod tidy
		go list -m github.com/aws/aws-sdk-go-v2 google.golang.org/grpc`)
	if got != versions {
		t.Errorf("the versions changed to\n%s\nfrom\n%s", got, versions)
	}
}
