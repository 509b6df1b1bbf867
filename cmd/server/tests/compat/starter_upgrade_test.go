//go:build compat

package compat

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/manual"
)

// TestStarterUpgrade follows docs/upgrade.md and docs/upgrade-older.md with each release's starter
// server, which applies the files in docs/patches. The user adds tokens and permissions before the
// first commit, so Git history cannot tell those lines from the generated ones.
func TestStarterUpgrade(t *testing.T) {
	t.Parallel()
	for _, starter := range []struct {
		name, commit string
		// protect adds tokens and permissions as that release's manual describes.
		protect func(*starterProject)
		// upgrade follows the release's section of docs/upgrade-older.md.
		upgrade func(*starterProject)
	}{
		{"move 0.3", "865bd0a", protectWithoutTasks("server.go", "s.guard, s.closeGuard, err = sqlguard.New(ctx, s.db"), (*starterProject).move},
		{"move 0.4", "86d6441", protectWithoutTasks("auth.go", "guard, closeGuard, err := sqlguard.New(ctx, db"), (*starterProject).move},
		{"move 0.5", "53398fde", protectWithTasks, (*starterProject).move},
		{"move 0.6", "b254ba2e", protectWithTasks, (*starterProject).move},
		{"patch 0.6", "b254ba2e", protectWithTasks, (*starterProject).patch},
		{"patch 0.7", "01f9ed2d", protectWithTasks, (*starterProject).patchCreation},
		{"patch 0.8", "f85a20b0", protectWithTasks, (*starterProject).patchCreation},
		{"patch 0.9", "f070de08", protectWithTasks, (*starterProject).patchReadiness},
		{"patch 0.10", "30f1069c", protectWithTasks, (*starterProject).patchProperties},
		{"patch 0.11", "a9880cc9", protectWithTasks, (*starterProject).patchProperties},
		{"keep 0.12", "9c27eaf5", protectWithTasks, func(*starterProject) {}},
		{"keep 0.13", "571d1826", protectWithTasks, func(*starterProject) {}},
		{"keep 0.14", "12813070", protectWithTasks, func(*starterProject) {}},
		{"keep 0.15", "44b29bb4", protectWithTasks, func(*starterProject) {}},
		{"keep 0.16", "de0778a3", protectWithTasks, func(*starterProject) {}},
		{"keep 0.17", "c1c7ddc2", protectWithTasks, func(*starterProject) {}},
		{"keep 0.18", "7bd85559", protectWithTasks, func(*starterProject) {}},
		{"keep 0.19", "533a0ad5", protectWithTasks, func(*starterProject) {}},
		{"keep 0.20", "b834d15c", protectWithTasks, func(*starterProject) {}},
		{"keep 0.21", "e86f1780", protectWithTasks, func(*starterProject) {}},
	} {
		// The releases run one after another, so that "go generate" compiles the generator only once.
		t.Run(starter.name, func(t *testing.T) {
			p := newStarterProject(t, releaseOf(t, starter.commit))
			starter.protect(p)
			p.Run("git init -q; git add -A; git -c user.name=team -c user.email=team@example.com -c commit.gpgsign=false commit -qm first")
			p.storeData()

			p.UpgradeLibrary(current.source)
			p.RestartServer()
			p.checkDataAndPermissions()

			p.Machine = strings.NewReplacer("../onceberg", testkit.ShellQuote(current.source), "53398fde", p.release.commit)
			starter.upgrade(p)
			p.checkDataAndPermissions()
			p.Follow(p.upgradeSteps("### Verify access control", "\n## "))
			p.checkPromisedFeatures()
		})
	}
}

// upgradeSteps returns the part of docs/upgrade-older.md between from and to.
func (p *starterProject) upgradeSteps(from, to string) string {
	return manual.Between(p.t, manual.Read(p.t, current.source, "docs/upgrade-older.md"), from, to)
}

// checkConflict checks that the first command in steps fails because of file, and changes nothing.
func (p *starterProject) checkConflict(steps, file string) {
	command := p.Machine.Replace(manual.Step.FindStringSubmatch(steps)[3])
	p.Run("git add -A\nif " + command + "then exit 1; fi\ngit diff --exit-code")
	if !strings.Contains(p.Output, file) {
		p.t.Errorf("want a conflict in %s, got:\n%s", file, p.Output)
	}
}

// patch applies the page's patch, after checking that it won't overwrite a line that the user
// edited.
func (p *starterProject) patch() {
	steps := p.upgradeSteps("### Patch a 0.6 server", "\n### ")
	views := manual.Read(p.t, p.Folder, "views.go")
	p.Save("views.go", strings.Replace(views, "s.files.NewLocation()", `s.files.NewLocation()+"-view"`, 1))
	p.checkConflict(steps, "views.go")

	// A line added at the top of a patched function, such as an authorization check, doesn't block
	// the patch.
	const teamLine = "\t// The team has added this line.\n"
	p.Save("views.go", strings.Replace(views, "\tview, err := metadata.CreateView", teamLine+"\tview, err := metadata.CreateView", 1))
	p.Follow(steps)
	if !strings.Contains(manual.Read(p.t, p.Folder, "views.go"), teamLine) {
		p.t.Error("the patch removed the team's line")
	}
	p.patchProperties()
}

// patchCreation applies the patch that uploads before locking, followed by the patch for 0.9.
func (p *starterProject) patchCreation() {
	const (
		firstLine = "\tnamespace, err := s.findNamespace"
		ownLine   = "\t// The owner added this line.\n"
	)
	steps := p.upgradeSteps("### Patch a 0.7 or 0.8 server", "\n### ")
	views := manual.Read(p.t, p.Folder, "views.go")
	p.Save("views.go", strings.Replace(views, `["location"]`, `["view-location"]`, 1))
	p.checkConflict(steps, "views.go")
	p.Run("test ! -e create.go")

	p.Save("views.go", strings.Replace(views, firstLine, ownLine+firstLine, 1))
	p.Follow(steps)
	if !strings.Contains(manual.Read(p.t, p.Folder, "views.go"), ownLine) {
		p.t.Error("the patch removed the owner's line")
	}
	p.patchReadiness()
}

// patchReadiness applies the patch that makes /readyz read the catalog's tables. The result must
// match the current starter, which package agreement tests.
func (p *starterProject) patchReadiness() {
	p.Follow(p.upgradeSteps("### Patch a 0.9 server", "\n### "))

	// Ignore comments, the import path of the generated package, the edits of protectWithTasks, and
	// what needs no patch: the cap on -limits.work, MaxStoredMetadata and the database's name.
	ignored := regexp.MustCompile(`(?m)^\t*(//.*|".*/catalog"|readTokens\(\)|config.Authorize = authorize|` +
		`\*maxWork = min.*|config.MaxStoredMetadata = .*|".*/sqlstore"|.*"Using database".*|)\n`)
	for _, file := range []string{"commit.go", "create.go", "main.go", "server.go", "tables.go", "views.go"} {
		got := manual.Read(p.t, p.Folder, file)
		want := manual.Read(p.t, current.source, "examples/catalog/"+file)
		if ignored.ReplaceAllString(got, "") != ignored.ReplaceAllString(want, "") {
			p.t.Errorf("the patched %s differs from the current starter's:\n%s", file, got)
		}
	}
	p.patchProperties()
	testkit.CallOK(p.t, "GET", p.URL+"/readyz", "")
}

// patchProperties applies the patch for namespace properties, which every patched release needs.
func (p *starterProject) patchProperties() {
	p.Follow(p.upgradeSteps("### Patch a 0.10 or 0.11 server", "\n### "))
	p.RestartServer()
}

// move follows the steps for moving to a new server, including the manual ones in the page's prose.
func (p *starterProject) move() {
	const (
		heading    = "### Move to a new server"
		newServer  = "`gen init` writes a server only if"
		ownChanges = "That diff is not valid Go"
	)
	p.Save("internal/billing/billing.go", "// Package billing belongs to the team.\npackage billing\n")
	p.Save("own notes.go", "package main\n")
	if p.release.commit == "865bd0a" { // the new starter also has a file with this name
		const line = "// The team has written this file.\n"
		p.Save("views.go", "package main\n\n"+line)
		p.addedLines = append(p.addedLines, line)
	}
	moveAside := manual.Step.FindStringSubmatch(p.upgradeSteps(heading, newServer))[3]
	p.Run("if " + strings.ReplaceAll(moveAside, "../onceberg", "no-clone") + "then exit 1; fi\ntest -e server.go")

	p.Follow(p.upgradeSteps(heading, newServer))
	p.Run("mv internal _old")
	p.Follow(p.upgradeSteps(newServer, ownChanges))

	// A second run must not overwrite the application's files in _old with the new ones.
	p.Run("cp -R _old _before\nif " + p.Machine.Replace(moveAside) + "then exit 1; fi\ndiff -r _old _before")

	p.Run("test -e internal/billing/billing.go; test -e 'own notes.go'; if go build -o /dev/null .; then exit 1; fi")
	if !strings.Contains(p.Output, "changes.go") {
		p.t.Errorf("the server must not build while the list exists, but the error is:\n%s", p.Output)
	}
	changes := manual.Read(p.t, p.Folder, "changes.go")
	for _, line := range p.addedLines {
		if !strings.Contains(changes, line) {
			p.t.Errorf("the list lacks the team's line %q:\n%s", line, changes)
		}
	}

	p.Edit("auth.go", usersDiff)
	if strings.Contains(changes, "+\treadTokens()") {
		p.Edit("main.go", " \tflag.Parse()\n+\treadTokens()\n")
	}
	p.Follow(p.upgradeSteps(ownChanges, "\n### "))
}

// checkPromisedFeatures checks the features that the page's table promises after the upgrade.
func (p *starterProject) checkPromisedFeatures() {
	t := p.t
	testkit.CallOK(t, "GET", p.URL+"/healthz", "")

	const property = `"delimiter":"\\u0000"`
	p.expect(alice, "POST /v1/namespaces/sales/properties", `{"updates":{`+property+`}}`, http.StatusOK)
	if got := p.expect(alice, "GET /v1/namespaces/sales", "", http.StatusOK); !strings.Contains(got, property) {
		t.Errorf("the namespace lacks %s: %s", property, got)
	}

	outside := t.TempDir()
	link := filepath.Join(p.Folder, "data", "link")
	check(t, os.Symlink(outside, link))
	p.expect(alice, "POST /v1/namespaces/sales/tables", `{"name":"linked","location":"`+link+`/t",`+schema+`}`, http.StatusBadRequest)

	inside := filepath.Join(p.Folder, "data", "gold")
	p.expect(alice, "POST /v1/namespaces", `{"namespace":["gold"],"properties":{"location":"`+outside+`"}}`, http.StatusBadRequest)
	p.expect(alice, "POST /v1/namespaces", `{"namespace":["gold"],"properties":{"location":"`+inside+`"}}`, http.StatusOK)
	p.expect(alice, "POST /v1/namespaces/gold/properties", `{"updates":{"location":"`+outside+`"}}`, http.StatusBadRequest)
	for kind, body := range map[string]string{"tables": `{"name":"t",` + schema + `}`, "views": viewRequest} {
		got := p.expect(alice, "POST /v1/namespaces/gold/"+kind, body, http.StatusOK)
		if !strings.Contains(got, `"location":"`+inside+"/") {
			t.Errorf("new %s are not inside their namespace's location: %s", kind, got)
		}
	}
}
