//go:build install

package install

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestProjectWorksWithoutOriginalClone creates a project from an unpublished clone, then uses it
// where that clone doesn't exist.
func TestProjectWorksWithoutOriginalClone(t *testing.T) {
	root := t.TempDir()
	t.Setenv("ROOT", root)
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -trimpath") // lets all runs share the build cache
	t.Setenv("GOWORK", "off")
	// Copy the working tree, so that the test also covers uncommitted changes.
	run(t, "../..", `mkdir -p "$ROOT"/first/{onceberg,lake} "$ROOT/second"
		git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -T - -cf - | tar -xf - -C "$ROOT/first/onceberg"
		cd "$ROOT/first/onceberg"; make install-gen GOBIN="$ROOT/first"`)
	lake, colleague := filepath.Join(root, "first", "lake"), filepath.Join(root, "second", "app")
	if printed := run(t, lake, "../gen init"); !strings.HasSuffix(printed, "with: gen vendor") {
		t.Errorf("init does not name the command:\n%s", printed)
	}
	t.Log(run(t, lake, `../gen vendor; go mod tidy -diff; echo '*.sql' >> .gitignore; git init -q; git add -A; `+commitAll))
	if printed := run(t, lake, "../gen init"); strings.Contains(printed, "gen vendor") {
		t.Errorf("init names the command for a module that has the copy:\n%s", printed)
	}

	run(t, root, "git clone -q first/lake second/app; mv first hidden")
	run(t, colleague, `go generate ./...; go tool gen check; go test -vet=off ./...; test -z "$(git status --porcelain)"`)
	run(t, colleague, `pages=$(grep -oE 'docs/[a-z/-]+\.md' README.md); cd third_party/onceberg; ls $pages`)
	page, err := os.ReadFile("../../docs/tasks/deploy.md")
	if err != nil {
		t.Fatal(err)
	}
	steps := regexp.MustCompile("(?s)```\n(go mod edit -tool .*?)```").FindSubmatch(page)
	if steps == nil {
		t.Fatal("the page does not say how to run conform")
	}
	if printed := run(t, colleague, "cp -r . ../tools; cd ../tools\n"+string(steps[1])); !strings.Contains(printed, "conform URL") {
		t.Errorf("conform did not print its usage:\n%s", printed)
	}
	// The fix that docs/troubleshooting.md gives for a missing tool directive.
	run(t, colleague, `cd ../tools; go mod edit -droptool `+module+`/cmd/gen; go mod tidy
		(go tool gen check 2>&1 || true) | grep 'no such tool "gen"'; go mod edit -tool `+module+`/cmd/gen; go mod tidy; go tool gen check`)
	// The application may later import any package, and build for another system.
	run(t, colleague, `cp -r . ../more; cd ../more; echo 'package main; import (_ "`+module+`/runtime/otelmetrics"; _ "`+module+`/store/storetest")' > more.go
		go mod edit -tool `+module+`/cmd/proxy -tool `+module+`/cmd/conform; go mod tidy; GOOS=windows go list -deps . tool`)

	// An upgrade replaces the whole copy, but only a copy.
	const library = "third_party/onceberg"
	run(t, colleague, `touch `+library+`/runtime/old.txt; echo 'package runtime' > ../../hidden/onceberg/runtime/new.go
		go tool gen vendor ../../hidden/onceberg; test -f `+library+`/runtime/new.go -a ! -f `+library+`/runtime/old.txt; go tool gen check`)
	upgrade := "echo 'Its source is the commit `0123abcd`.' > note; head -3 " + library + "/README.md | cat - note > next; mv next " + library + "/README.md; rm note; "
	if printed := run(t, colleague, upgrade+"../../hidden/gen vendor ../../hidden/onceberg"); !strings.Contains(printed, "commit changed: 0123abcd -> ") {
		t.Errorf("the upgrade does not name the commits:\n%s", printed)
	}
	// Only the manual's regular files are copied, and a clone doesn't need the manual.
	run(t, colleague, `clone=../../hidden/onceberg; echo 'package docs' > $clone/docs/doc.go; ln -s missing $clone/docs/link.md
		../../hidden/gen vendor $clone; test ! -e `+library+`/docs/doc.go -a ! -L `+library+`/docs/link.md
		rm -r $clone/docs; ../../hidden/gen vendor $clone; test ! -e `+library+`/docs`)
	for command, want := range map[string]string{
		"../../hidden/gen vendor":            "no longer there",
		"../../hidden/gen vendor " + library: "is itself a copy",
		"../../hidden/gen vendor ../missing": "does not exist",
		"../../hidden/gen vendor ..":         "is not a clone of onceberg",
		"cd ../more; rm " + library + "/README.md; ../../hidden/gen vendor ../../hidden/onceberg": "was not created by gen vendor",
	} {
		if printed := run(t, colleague, "("+command+") 2>&1 && exit 1; test -f "+library+"/go.mod"); !strings.Contains(printed, want) {
			t.Errorf("%s: got %q, want %q", command, printed, want)
		}
	}
}
