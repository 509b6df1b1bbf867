package auth_test

import (
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

const (
	rulesOfAdmin  = "rules:\n  - principal: admin\n    actions: [read]\n    namespace: sales\n"
	ruleOfReports = "  - principal: admin-reports\n    actions: [read]\n    namespace: sales\n"
	limitedRules  = rulesOfAdmin + ruleOfReports + "    name: m*_public\n"
)

var reportsToken = sha256Hex("reports") + " admin-reports\n"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// mount replaces the files in dir the way Kubernetes updates a mounted volume.
func mount(t *testing.T, dir, tokens, rules string) {
	t.Helper()
	version := t.TempDir()
	overwrite(t, version+"/tokens", tokens)
	overwrite(t, version+"/rules", rules)
	check(t, errors.Join(os.Symlink(version, dir+"/..new"), os.Rename(dir+"/..new", dir+"/..data")))
}

// whileWatching runs a test on a fake clock while the server watches the files "tokens" and "rules"
// in dir.
func whileWatching(t *testing.T, test func(t *testing.T, sv testServer, dir string)) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		mount(t, dir, reportsToken, limitedRules)
		s := settings.Auth{Type: settings.AuthTokens, TokensFile: dir + "/tokens", RulesFile: dir + "/rules"}
		check(t, errors.Join(os.Symlink("..data/tokens", s.TokensFile), os.Symlink("..data/rules", s.RulesFile)))
		sv := open(t, s, time.Now)
		go sv.Watch(t.Context())
		test(t, sv, dir)
	})
}

// expectSoon waits as long as a change may take to be applied, then checks a permission.
func (sv testServer) expectSoon(after, token, table string, want bool) {
	sv.t.Helper()
	synctest.Sleep(2 * time.Second)
	if sv.allows(token, table) != want {
		sv.t.Fatalf("after %s: access of %s to %s did not become %v", after, token, table, want)
	}
}

func TestWatch(t *testing.T) {
	t.Parallel()
	whileWatching(t, func(t *testing.T, sv testServer, dir string) {
		tokens, rules := dir+"/tokens", dir+"/rules"
		mount(t, dir, sha256Hex("second")+" admin-reports", strings.TrimSpace(rulesOfAdmin+ruleOfReports))
		sv.expectSoon("a swap of the link", "second", "margins", true)
		sv.expectSoon("a swap of the link", "reports", "m_public", false)

		overwrite(t, tokens, reportsToken)
		sv.expectSoon("a write in place", "reports", "margins", true)
		before, err := os.Stat(tokens)
		check(t, err)
		overwrite(t, tokens, sha256Hex("third")+" admin-reports\n")
		check(t, os.Chtimes(tokens, before.ModTime(), before.ModTime()))
		sv.expectSoon("a write with the same time and size", "third", "margins", true)

		check(t, os.Remove(rules))
		sv.expectSoon("the removal of the rules", "third", "margins", true)
		overwrite(t, rules, limitedRules)
		sv.expectSoon("their return", "third", "margins", false)
		for _, invalid := range []string{"", "rules: ["} {
			overwrite(t, rules, invalid)
			sv.expectSoon("invalid rules", "third", "m_public", true)
			sv.expectSoon("invalid rules", "third", "margins", false)
		}
		overwrite(t, tokens, "")
		sv.expectSoon("a revocation beside invalid rules", "third", "m_public", false)
	})
}

// The writer stops after every possible byte.
func TestTruncatedFilesGrantNoAccess(t *testing.T) {
	t.Parallel()
	whileWatching(t, func(t *testing.T, sv testServer, dir string) {
		for name, content := range map[string]string{"/tokens": "# new\n" + reportsToken, "/rules": "# new\n" + limitedRules} {
			for size := range len(content) + 1 {
				overwrite(t, dir+name, content[:size])
				sv.expectSoon(content[:size], "reports", "margins", false)
			}
			sv.expectSoon(content, "reports", "m_public", true)
		}
		overwrite(t, dir+"/rules", rulesOfAdmin+ruleOfReports+"# end")
		sv.expectSoon("the confirmed removal of a name", "reports", "margins", true)
		overwrite(t, dir+"/rules", "rules:\n  - principal: other\n    actions: [read]\n    namespace: sales")
		sv.expectSoon("a revocation in a file that may be cut", "reports", "m_public", false)
	})
}

// A writer changes the actions of a rule, and stops before its name.
func TestTruncatedRuleDoesNotWidenAccess(t *testing.T) {
	t.Parallel()
	whileWatching(t, func(t *testing.T, sv testServer, dir string) {
		changed := strings.Replace(ruleOfReports, "[read]", "[list, read]", 1)
		overwrite(t, dir+"/rules", "%YAML 1.2\n---\n"+rulesOfAdmin+changed)
		sv.expectSoon("a part of a changed rule", "reports", "margins", false)
		overwrite(t, dir+"/rules", limitedRules+changed)
		sv.expectSoon("a further rule", "reports", "margins", true)
	})
}

// Only a rename proves that a file is complete. A file that reappears after a failed read may be
// truncated.
func TestTruncatedFileAfterFailedRead(t *testing.T) {
	t.Parallel()
	whileWatching(t, func(t *testing.T, sv testServer, dir string) {
		for name, cut := range map[string]string{"/tokens": strings.TrimSuffix(reportsToken, "-reports\n"), "/rules": rulesOfAdmin + ruleOfReports} {
			check(t, os.Remove(dir+name))
			sv.expectSoon("the removal of "+name, "reports", "margins", false)
			overwrite(t, dir+name, cut)
			sv.expectSoon("the return of a part of "+name, "reports", "margins", false)
			overwrite(t, dir+"/tokens", reportsToken)
		}
	})
}

// Dropping a truncated rule re-encodes the others, which must keep their aliases.
func TestTruncatedRulesWithAliases(t *testing.T) {
	t.Parallel()
	whileWatching(t, func(t *testing.T, sv testServer, dir string) {
		overwrite(t, dir+"/rules", `rules:
  - &base {principal: admin, actions: &actions [read], namespace: "**"}
  - {<<: *base, principal: admin-reports, actions: *actions}
  - principal: other
    actions: *actions
    namespace: sal`)
		sv.expectSoon("the complete rules", "reports", "margins", true)
	})
}
